"""Count acknowledgements on their way to RabbitMQ, because AMQP does not report unacknowledged messages."""

import select
import socket
from contextlib import contextmanager, suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread
from urllib.parse import urlsplit

from pika.frame import decode_frame
from pika.spec import PORT, Basic


class _Relay(BaseRequestHandler):
    def handle(self):
        client = self.request
        unparsed = b""
        with suppress(ConnectionError), socket.create_connection(self.server.upstream) as broker:
            while True:
                readable, _, _ = select.select([client, broker], [], [])
                sender = readable[0]
                data = sender.recv(65536)
                if not data:
                    return
                if sender is broker:
                    client.sendall(data)
                else:
                    broker.sendall(data)
                    unparsed = self._record_frames(unparsed + data)

    def _record_frames(self, data):
        """Record the complete frames, and return the remaining bytes."""
        while True:
            size, frame = decode_frame(data)
            if frame is None:
                return data
            data = data[size:]
            match getattr(frame, "method", None):
                case Basic.Ack() | Basic.Nack(requeue=False) | Basic.Reject(requeue=False):
                    self.server.removals.append(frame)


@contextmanager
def amqp_proxy(url):
    """Yield the proxy's URL, and a growing list of the frames that acknowledged or discarded a message."""
    parts = urlsplit(url)
    with ThreadingTCPServer(("127.0.0.1", 0), _Relay) as server:
        server.daemon_threads = True
        server.upstream = (parts.hostname, parts.port or PORT)
        server.removals = []
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}).start()
        address = f"{parts.username}:{parts.password}@127.0.0.1:{server.server_address[1]}"
        try:
            yield parts._replace(netloc=address).geturl(), server.removals
        finally:
            server.shutdown()
