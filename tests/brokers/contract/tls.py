"""Deploy a service over TLS, with the settings from its broker's page in the manual."""

import re
import socket
import ssl
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

from tests.brokers.transport.certificates import certificates
from tests.brokers.transport.nats import PlainClient, private_server
from tests.brokers.transport.servers import kafka_certificates, server_url
from tests.support.pages import whole_section

DOCUMENTED_FOLDER = "/etc/tls"


class Listener(NamedTuple):
    port: int
    certificates: Path
    credentials: str = ""


@contextmanager
def rabbitmq_listener(service):
    yield Listener(service.source.node.tls_port, certificates(), "guest:guest")


@contextmanager
def kafka_listener(_service):
    yield Listener(urlsplit(server_url("kafka_tls")).port, kafka_certificates())


@contextmanager
def nats_listener(service):
    """NATS has one port for all clients, so move the service to another server."""
    folder = certificates()
    files = {"ca_file": "ca.pem", "cert_file": "server.pem", "key_file": "server.key"}
    tls = {setting: str(folder / name) for setting, name in files.items()} | {"verify": True, "timeout": 60}
    context = ssl.create_default_context(cafile=folder / "ca.pem")
    context.load_cert_chain(folder / "client.pem", folder / "client.key")
    with private_server(tls=tls) as server, closing(PlainClient(server.port, context)) as client:
        service.source = type(service.source)(server, client)
        yield Listener(server.port, folder, "worker:secret")


@contextmanager
def redis_listener(service):
    from redis import Redis

    folder = certificates()
    files = {"tls-ca-cert-file": "ca.pem", "tls-cert-file": "server.pem", "tls-key-file": "server.key"}
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    with Redis.from_url(service.source.url) as client:
        for setting, name in files.items():
            client.config_set(setting, str(folder / name))
        client.config_set("tls-port", port)
        yield Listener(port, folder, f"{service.source.name}:password")
        client.config_set("tls-port", 0)


LISTENERS = {"rabbitmq": rabbitmq_listener, "kafka": kafka_listener, "nats": nats_listener, "redis": redis_listener}


class Deployment:
    """A service with the URL and the `connection.py` from the section "TLS" of its broker's page."""

    def __init__(self, service, listener, url, module, folder):
        self.service = service
        self._folder = str(listener.certificates)
        self._module_file = folder / "connection.py"
        url = url.replace("user:password", listener.credentials)
        url = re.sub(r"host:\d+", f"localhost:{listener.port}", url).replace("/vhost", "/%2F")
        self.url = url
        self.module = module

    def omit(self, text):
        """Remove the URL's parameters, and the module's lines, that contain `text`."""
        address, _, query = self.url.partition("?")
        query = "&".join(parameter for parameter in query.split("&") if text not in parameter)
        self.url = f"{address}?{query}".rstrip("?")
        self.module = "\n".join(line for line in self.module.splitlines() if text not in line)

    def configure(self):
        """Write the module for the service's next processes, and return the broker's URL."""
        self.service.environment["CONTRACT_CONNECTION_SETTINGS"] = "{}"
        if self.module:
            self._module_file.write_text(self.module.replace(DOCUMENTED_FOLDER, self._folder))
            self.service.environment["CONTRACT_CONNECTION_MODULE"] = str(self._module_file)
        return self.url.replace(DOCUMENTED_FOLDER, self._folder)

    def start(self):
        return self.service.start(broker_url=self.configure())

    def startup_error(self):
        """Start a worker that must fail, and return its last line."""
        worker = self.start()
        assert worker.wait() == 3
        assert "Traceback" not in worker.log()
        return worker.log().splitlines()[-1]


SECTIONS = {
    "rabbitmq": ("rabbitmq.md", "TLS"),
    "kafka": ("kafka.md", "TLS"),
    "nats": ("other-brokers.md", "NATS with TLS"),
    "redis": ("other-brokers.md", "Redis with TLS"),
}


@contextmanager
def documented_deployment(adapter, deploy, folder):
    kind = adapter.broker["kind"]
    section = whole_section(*SECTIONS[kind])
    url = re.search(r"BROKER_URL='(.+)'", section)[1]
    modules = re.findall(r"```python\n(.+?)```", section, re.DOTALL) or [""]
    module = modules[0 if adapter.api == "sync" else -1]
    service = deploy(connection=bool(module))
    with LISTENERS[kind](service) as listener:
        yield Deployment(service, listener, url, module, folder)
