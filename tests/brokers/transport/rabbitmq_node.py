"""Private RabbitMQ nodes, for tests that need users, alarms, size limits, TLS or counts of unacknowledged messages."""

import atexit
import os
import signal
import subprocess
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import uuid4

from tests.brokers.transport.certificates import certificates
from tests.brokers.transport.ports import is_listening, unused_ports
from tests.brokers.transport.workers import wait_until
from tests.conftest import missing
from tests.support.servers import DOWNLOADS

MAX_BODY_SIZE = 1024 * 1024
_STARTUP_SECONDS = 180
_ERLANG_OPTIONS = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}"


class NodePrograms:
    """The programs that run and control one node. `.ci/services` installs them."""

    def __init__(self, version, name, folder, cookie, ports):
        prefix, self.server = _installation(version)
        programs = next(prefix.glob("lib/erlang/erts-*/bin"))
        port, mapper_port, distribution_port = ports
        # Start this first. Erlang would otherwise start it as a daemon that outlives the node.
        self.port_mapper = programs / "epmd"
        self.url = f"amqp://guest:guest@127.0.0.1:{port}/%2F"
        self._call = [programs / "erl_call", "-address", f"127.0.0.1:{distribution_port}", "-c", cookie, "-r", "-e"]
        self.environment = {
            "PATH": f"{prefix}/bin:{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "HOME": folder,
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": str(mapper_port),
            "RABBITMQ_CONFIG_FILE": folder / "rabbitmq.conf",
            "RABBITMQ_MNESIA_BASE": folder,
            "RABBITMQ_LOG_BASE": folder,
            "RABBITMQ_ENABLED_PLUGINS_FILE": folder / "plugins",
            "RABBITMQ_NODENAME": name,
            "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODE_PORT": str(port),
            "RABBITMQ_DIST_PORT": str(distribution_port),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": f"{_ERLANG_OPTIONS} -setcookie {cookie}",
        }
        self._shell_environment = self.environment | {
            "PATH": f"{self.server.parent}:{self.environment['PATH']}",
            "RABBITMQ_CTL_ERL_ARGS": f"{_ERLANG_OPTIONS} -setcookie {cookie}",
        }

    def shell(self, command):
        """Run a shell command in which `rabbitmqctl` controls this node."""
        subprocess.run(["sh", "-c", command], env=self._shell_environment, check=True, timeout=_STARTUP_SECONDS)

    def evaluate(self, expression):
        """Evaluate Erlang code on the node. This takes milliseconds, whereas rabbitmqctl takes a second."""
        result = subprocess.run(self._call, input=f"{expression}.\n", capture_output=True, text=True, timeout=60)
        assert result.stdout.startswith("{ok, "), result
        return result.stdout.strip().removeprefix("{ok, ").removesuffix("}")


class Node(NodePrograms):
    """A running node without peers."""

    def __init__(self, version, stack):
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        folder = Path(stack.enter_context(TemporaryDirectory(dir=memory, ignore_cleanup_errors=True)))
        port, self.tls_port, mapper_port, distribution_port = unused_ports(4)
        super().__init__(version, "private@localhost", folder, uuid4().hex, (port, mapper_port, distribution_port))
        (folder / "rabbitmq.conf").write_text(_configuration(self.tls_port))
        _start(self.port_mapper, [mapper_port], self.environment, stack)
        _start(self.server, [port, self.tls_port], self.environment, stack)

    def count(self, queues):
        """Count the messages in these quorum queues, including unacknowledged ones."""
        names = ", ".join(f'<<"{name}">>' for name in queues)
        total = self.evaluate(f"""
            lists:sum([
                case ra:local_query(amqqueue:get_pid(Queue), fun rabbit_fifo:query_messages_total/1) of
                    {{ok, {{_, Count}}, _}} -> Count;
                    _StillStarting -> 1
                end
                || Name <- [{names}], {{ok, Queue}} <- [rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, Name))]
            ])""")
        return int(total)

    def queues(self, prefix):
        """Count the queues whose names start with `prefix`."""
        total = self.evaluate(f"""
            length([
                Name || {{resource, _, queue, Name}} <- rabbit_amqqueue:list_names(),
                string:prefix(Name, "{prefix}") =/= nomatch
            ])""")
        return int(total)

    def add_user(self, *, write, read, configure="^$"):
        """Return the URL of a new user with these permissions."""
        name = uuid4().hex
        self.evaluate(f"""
            ok = rabbit_auth_backend_internal:add_user(<<"{name}">>, <<"password">>, <<"test">>),
            ok = rabbit_auth_backend_internal:set_permissions(
                <<"{name}">>, <<"/">>, <<"{configure}">>, <<"{write}">>, <<"{read}">>, <<"test">>)""")
        return self.url.replace("guest:guest", f"{name}:password")


@cache
def private_node(version):
    """Return this process's node of RabbitMQ 3 or 4. It keeps running, because a start takes several seconds."""
    stack = ExitStack()
    atexit.register(stack.close)
    return Node(version, stack)


def _configuration(tls_port):
    folder = certificates()
    settings = {
        "max_message_size": MAX_BODY_SIZE,
        "disk_free_limit.absolute": "1MB",
        "listeners.ssl.default": f"127.0.0.1:{tls_port}",
        "ssl_options.cacertfile": folder / "ca.pem",
        "ssl_options.certfile": folder / "server.pem",
        "ssl_options.keyfile": folder / "server.key",
        "ssl_options.verify": "verify_peer",
        "ssl_options.fail_if_no_peer_cert": "true",
    }
    return "".join(f"{name} = {value}\n" for name, value in settings.items())


def _installation(version):
    if version == 3:
        servers = Path("/usr").glob("lib/rabbitmq/bin/rabbitmq-server")
    else:
        servers = DOWNLOADS.glob("rabbitmq-4*/lib/rabbitmq/sbin/rabbitmq-server")
    server = max(servers, default=None)
    if server is None:
        missing(f"RabbitMQ {version} is not installed; run `.ci/services start`")
    return server.parents[3], server


def _start(program, ports, environment, stack):
    process = subprocess.Popen([program], env=environment, cwd=environment["HOME"], start_new_session=True)
    stack.callback(process.wait)
    stack.callback(os.killpg, process.pid, signal.SIGKILL)

    def has_started():
        assert process.poll() is None, f"{program} exited"
        return all(map(is_listening, ports))

    wait_until(has_started, f"{program} to start", _STARTUP_SECONDS)
