"""Serves a generated package's webhooks: FastAPI on uvicorn, or Flask on gunicorn."""

import argparse
import gc
import logging
import os
import resource
import socket
from importlib import import_module
from inspect import iscoroutinefunction
from pathlib import Path

import uvicorn
from fastapi import FastAPI
from flask import Blueprint, Flask
from gunicorn.app.base import BaseApplication
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

AUTHORIZATION = "Bearer test-token"


def application(routes, **options):
    if isinstance(routes, Blueprint):
        app = Flask(__name__)
        app.register_blueprint(routes, **options)
    else:
        app = FastAPI()
        app.include_router(routes, **options)
    return app


def shared_socket(port=0):
    """Bind a loopback socket, without listening, to a port that other processes can bind too."""
    bound = socket.socket()
    bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    bound.bind(("127.0.0.1", port))
    return bound


class Gunicorn(BaseApplication):
    def __init__(self, app, listener):
        self._app = app
        self._descriptor = listener.detach()
        super().__init__()

    def load_config(self):
        self.cfg.set("bind", f"fd://{self._descriptor}")
        self.cfg.set("threads", 4)
        self.cfg.set("graceful_timeout", 120)
        if "control_socket_disable" in self.cfg.settings:
            self.cfg.set("control_socket_disable", True)

    def load(self):
        return self._app


def cap_memory(headroom):
    """Let this process allocate only `headroom` more bytes."""
    gc.set_threshold(700)  # as in production; the tests' higher threshold would let garbage pile up
    data_pages = int(Path("/proc/self/statm").read_text().split()[5])
    cap = data_pages * resource.getpagesize() + headroom
    resource.setrlimit(resource.RLIMIT_DATA, (cap, cap))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("port", type=int)
    parser.add_argument("url")
    parser.add_argument("--headroom", type=int)
    options = parser.parse_args()
    logging.basicConfig(level=logging.INFO)
    package = os.environ["CONTRACT_PACKAGE"]
    if iscoroutinefunction(import_module(f"{package}.deliveries").handle):
        sessions = async_sessionmaker(create_async_engine(options.url))
    else:
        sessions = sessionmaker(create_engine(options.url))
    webhooks = import_module(f"{package}.transport").webhooks
    app = application(webhooks(sessions, verify=lambda request: request.headers["authorization"] == AUTHORIZATION))
    if options.headroom:
        cap_memory(options.headroom)
    listener = shared_socket(options.port)
    listener.listen()
    if isinstance(app, Flask):
        Gunicorn(app, listener).run()
    else:
        uvicorn.Server(uvicorn.Config(app, log_config=None)).run([listener])
