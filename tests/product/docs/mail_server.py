"""An SMTP server on the loopback interface. The guide's project gets a copy of this file."""

import socketserver
import threading
from contextlib import contextmanager
from email import message_from_bytes


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        self.reply(220)
        for line in self.rfile:
            command = line[:4].upper()
            if command == b"RCPT" and self.server.refusals:
                self.reply(self.server.refusals.pop())
                continue
            if command == b"DATA":
                self.reply(354)
                self.server.mails.append(message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n"))))
                self.server.before_confirming()
            self.reply(221 if command == b"QUIT" else 250)

    def reply(self, line):
        self.wfile.write(f"{line}\r\n".encode())


class MailServer(socketserver.TCPServer):
    """Collects `mails`. Each reply in `refusals` answers one recipient."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = "{}:{}".format(*self.server_address)
        self.mails = []
        self.refusals = []
        self.before_confirming = lambda: None


@contextmanager
def mail_server():
    with MailServer() as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
