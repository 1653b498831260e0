"""What the clusters of all brokers share: three processes on the loopback interface, and their faults."""

import os
import signal
import subprocess
from abc import ABC, abstractmethod
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.brokers.transport.ports import is_listening, unused_ports
from tests.brokers.transport.workers import wait_until

NODES = (0, 1, 2)
STARTUP_SECONDS = 240
# Kills the command's process group when its input closes, so that no node outlives a test process that is killed.
_UNTIL_INPUT_CLOSES = 'exec 3<&0 </dev/null; (read _ <&3; kill -KILL 0) & exec "$@" 3<&-'


class Cluster(ABC):
    """A private cluster. A subclass writes its configuration and calls `heal`. Closing `stack` kills every node.

    Attributes:
        ports: Each node's port for clients.
        extra_ports: As many other unused ports as the subclass asked for.
        up: The nodes that are neither stopped nor frozen.
    """

    def __init__(self, stack, extra_ports):
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        self.folder = Path(stack.enter_context(TemporaryDirectory(dir=memory, ignore_cleanup_errors=True)))
        ports = list(unused_ports(len(NODES) + extra_ports))
        self.ports, self.extra_ports = ports[: len(NODES)], ports[len(NODES) :]
        self.up = set()
        self._processes = {}
        self._stack = stack

    @abstractmethod
    def launch(self, node):
        """Start the node with `spawn(node, ...)`, without waiting for it."""

    @abstractmethod
    def send(self, sources, messages):
        """Publish each message to each source. Raise within seconds unless all are confirmed."""

    @abstractmethod
    def dead_letters(self, source):
        """Return the bodies of all the dead letters that the broker has received for a source."""

    def published(self, destination):
        """Return the id and body of every copy that a relay has sent. Only a service with an outbox needs this."""
        raise NotImplementedError

    def spawn(self, name, command, environment=None):
        """Run a command in `folder`, in a process group of its own."""
        command = ["/bin/sh", "-c", _UNTIL_INPUT_CLOSES, "sh", *command]
        with self._log(name).open("a") as log:
            streams = {"stdin": subprocess.PIPE, "stdout": log, "stderr": log}
            process = subprocess.Popen(command, env=environment, cwd=self.folder, start_new_session=True, **streams)
        self._stack.callback(_kill_group, process)
        self._processes[name] = process
        return process

    def start(self, *nodes):
        for node in nodes:
            self.launch(node)
        wait_until(lambda: all(map(self._is_listening, nodes)), "the nodes to start", STARTUP_SECONDS)
        self.up = self.up | set(nodes)

    def stop(self, node, signal_number=signal.SIGTERM):
        """Ask a node to shut down, and wait for its exit."""
        self.up = self.up - {node}  # a new set, because the producer's thread reads it
        self._processes[node].send_signal(signal_number)
        self._processes[node].wait(STARTUP_SECONDS)

    def kill(self, node):
        self.up = self.up - {node}
        _kill_group(self._processes[node])
        # A server can outlast the script that started it.
        wait_until(lambda: not is_listening(self.ports[node]), "the node's port to close")

    def freeze(self, node):
        """Suspend a node. Its connections stay open, and its port accepts new ones."""
        self.up = self.up - {node}
        os.killpg(self._processes[node].pid, signal.SIGSTOP)

    def thaw(self, node):
        os.killpg(self._processes[node].pid, signal.SIGCONT)
        self.up = self.up | {node}

    def heal(self):
        """Start every node that is not up. A frozen one is killed first."""
        down = set(NODES) - self.up
        for node in down & self._processes.keys():
            self.kill(node)
        self.start(*sorted(down))

    def _is_listening(self, node):
        assert self._processes[node].poll() is None, self._log(node).read_text()[-3000:]
        return is_listening(self.ports[node])

    def _log(self, name):
        return self.folder / f"{name}.out"


def _kill_group(process):
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
    process.stdin.close()
