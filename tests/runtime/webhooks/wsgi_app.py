"""A Flask application for any WSGI server to import. As a script, it serves itself on wsgiref."""

import logging
import os
import socket
import sys
from importlib import import_module
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer

from flask import Flask
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

logging.basicConfig(level=logging.INFO)
webhooks = import_module(f"{os.environ['WEBHOOK_PACKAGE']}.transport").webhooks
sessions = sessionmaker(create_engine(os.environ["WEBHOOK_DATABASE"]))
app = Flask(__name__)
# A signature would reveal a missing body. A token, like this check, does not.
# Unlike a 204, a 200 has a body, and a server can mishandle an empty one.
app.register_blueprint(webhooks(sessions, verify=lambda _: True, success_status=200))

if __name__ == "__main__":
    listener = socket.socket(fileno=int(sys.argv[1]))
    server = WSGIServer(listener.getsockname(), WSGIRequestHandler, bind_and_activate=False)
    server.socket.close()
    server.socket = listener
    server.server_name, server.server_port = listener.getsockname()
    server.setup_environ()
    server.set_app(app)
    server.serve_forever()
