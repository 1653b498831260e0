"""The web processes, and Procrastinate's worker. Both tools get the same signature check and effect."""

import asyncio
import json
import logging
import os
import socket
import sys
from contextlib import asynccontextmanager
from importlib import import_module

import procrastinate
import uvicorn
from fastapi import FastAPI, Request, Response
from sqlalchemy import create_engine, make_url
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

CONNECTIONS = 12


def inboxgen_route(package, url):
    if package.endswith("_sync"):
        sessions = sessionmaker(create_engine(url, pool_size=CONNECTIONS))
    else:
        sessions = async_sessionmaker(create_async_engine(url, pool_size=CONNECTIONS))
    app = FastAPI()
    verify = import_module(f"{package}.verify").verify
    app.include_router(import_module(f"{package}.transport").webhooks(sessions, verify=verify))
    return app


def procrastinate_app(url):
    conninfo = make_url(url).set(drivername="postgresql").render_as_string(hide_password=False)
    jobs = procrastinate.App(connector=procrastinate.PsycopgConnector(conninfo=conninfo, max_size=CONNECTIONS))

    @jobs.task(name="credit", retry=30)
    async def credit(id, event):
        async with jobs.connector.pool.connection() as connection:
            await connection.execute("INSERT INTO effects (ref) VALUES (%s)", [event["ref"]])

    return jobs, credit


def procrastinate_route(package, url):
    jobs, credit = procrastinate_app(url)
    verify = import_module(f"{package}.verify").verify

    @asynccontextmanager
    async def lifespan(app):
        async with jobs.open_async():
            yield

    app = FastAPI(lifespan=lifespan)

    @app.post("/credit")
    async def receive(request: Request):
        request.state.raw_body = await request.body()
        if not verify(request):
            return Response(status_code=401)
        await credit.defer_async(id=request.headers["x-github-delivery"], event=json.loads(request.state.raw_body))
        return Response(status_code=204)

    return app


async def procrastinate_worker(url, concurrency):
    jobs, _ = procrastinate_app(url)
    async with jobs.open_async():
        await jobs.run_worker_async(concurrency=concurrency, delete_jobs="successful")


def main():
    logging.getLogger("procrastinate").setLevel(logging.ERROR)  # It warns of an app in the main module.
    role, package, number = sys.argv[1:]
    url = os.environ["DATABASE_URL"]
    if role == "procrastinate_worker":
        asyncio.run(procrastinate_worker(url, int(number)))
        return
    app = {"inboxgen_route": inboxgen_route, "procrastinate_route": procrastinate_route}[role](package, url)
    listener = socket.socket(fileno=int(number))
    uvicorn.Server(uvicorn.Config(app, log_level="warning", timeout_keep_alive=600)).run([listener])


if __name__ == "__main__":
    main()
