"""Three NATS servers with JetStream, and services that read their streams."""

import asyncio
import json
import os
import time
from base64 import b64decode

import nats

from tests.brokers.clusters.nodes import NODES, Cluster
from tests.brokers.clusters.service import Service
from tests.brokers.clusters.traffic import PATIENCE_SECONDS
from tests.brokers.clusters.trial import count
from tests.brokers.contract.adapters.nats import DURABLE
from tests.brokers.transport.workers import wait_until
from tests.conftest import missing
from tests.support.servers import DOWNLOADS

BROKER = {"kind": "nats", "client": "nats-py"}
WAIT_FOR_ELECTION = "--startup-wait=inf"
_PROGRAM = DOWNLOADS / "bin/nats-server"
_REPLY_SECONDS = 3
_IN_ORDER = "def connection_settings(url):\n    return {'dont_randomize': True}\n"


class NatsCluster(Cluster):
    def __init__(self, stack):
        if not _PROGRAM.exists():
            missing(f"{_PROGRAM} is not installed; run `.ci/services start nats`")
        super().__init__(stack, extra_ports=len(NODES))
        self.heal()
        self.call("STREAM.NAMES")  # answered after the first election

    def launch(self, node):
        routes = [f"nats://127.0.0.1:{port}" for port in self.extra_ports]
        configuration = {
            "server_name": _name(node),
            "listen": f"127.0.0.1:{self.ports[node]}",
            "lame_duck_duration": "30s",  # the minimum
            "jetstream": {"store_dir": str(self.folder / _name(node))},
            "cluster": {"name": "test", "listen": f"127.0.0.1:{self.extra_ports[node]}", "routes": routes},
        }
        path = self.folder / f"{node}.conf"
        path.write_text(json.dumps(configuration, indent=2))
        self.spawn(node, [_PROGRAM, "-c", path], os.environ | {"GOMAXPROCS": "1"})

    def url(self, nodes=NODES):
        return ",".join(f"nats://127.0.0.1:{self.ports[node]}" for node in nodes)

    def send(self, sources, messages):
        # With Nats-Msg-Id, the stream would drop the duplicates.
        copies = [(source, message.body, {"message_id": message.id}) for source in sources for message in messages]
        asyncio.run(self._request(copies))

    def dead_letters(self, source):
        stream = f"{source}-{DURABLE}-dead"
        last = self.call(f"STREAM.INFO.{stream}")["state"]["last_seq"]
        stored = [self.call(f"STREAM.MSG.GET.{stream}", seq=sequence) for sequence in range(1, last + 1)]
        return [b64decode(response["message"]["data"]) for response in stored]

    def call(self, endpoint, **arguments):
        """Call the JetStream API, and repeat a call that fails, as all do during an election."""
        request = (f"$JS.API.{endpoint}", json.dumps(arguments).encode() if arguments else b"", None)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                return asyncio.run(self._request([request]))[0]
            except (OSError, nats.errors.Error):
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.25)

    def create(self, stream):
        self.call(f"STREAM.CREATE.{stream}", name=stream, subjects=[stream], num_replicas=len(NODES))

    def streams(self, source):
        """Return the names of a source and of the streams that its workers have created."""
        return [name for name in self.call("STREAM.NAMES")["streams"] if name.startswith(source)]

    def lead_from(self, node, source):
        """Make a node the leader of a source's streams and durable. Fail unless each has three current replicas."""
        for stream in self.streams(source):
            self._move_leader("STREAM", stream, node)
        self._move_leader("CONSUMER", f"{source}.{DURABLE}", node)

    def step_down(self, source):
        self.call(f"CONSUMER.LEADER.STEPDOWN.{source}.{DURABLE}")
        self.call(f"STREAM.LEADER.STEPDOWN.{source}")

    def is_settled(self, source):
        info = self.call(f"CONSUMER.INFO.{source}.{DURABLE}")
        return "leader" in info.get("cluster", {}) and info["num_pending"] == info["num_ack_pending"] == 0

    def _move_leader(self, kind, name, node):
        def has_moved():
            group = self.call(f"{kind}.INFO.{name}").get("cluster", {})
            if sum(follower["current"] for follower in group.get("replicas", ())) < len(NODES) - 1:
                return False
            if group.get("leader") == _name(node):
                return True
            # Naming the node would be rejected forever if a repeated call found it leading.
            self.call(f"{kind}.LEADER.STEPDOWN.{name}")
            return False

        wait_until(has_moved, f"node {node} to lead three replicas of {name}", PATIENCE_SECONDS)

    async def _request(self, requests):
        settings = {"allow_reconnect": False, "max_reconnect_attempts": 1, "error_cb": _ignore}
        async with nats.NATS() as client:
            await client.connect(self.url([max(self.up)]), **settings)
            replies = await asyncio.gather(
                *(client.request(subject, body, _REPLY_SECONDS, headers=headers) for subject, body, headers in requests)
            )
        responses = [json.loads(reply.data) for reply in replies]
        for response in responses:
            if "error" in response:
                raise nats.errors.Error(response["error"])
        return responses


def new_service(stack, cluster, name, broker=BROKER, **keys):
    """Return a service whose workers always try the first listed server first, even if it is down."""
    return Service(stack, cluster, name, broker, api="async", connection=_IN_ORDER, **keys)


def settled_results(cluster, trial):
    """Finish a trial, and count again after the last redelivery, which may come `ack_wait` later."""
    results = trial.finish()
    sources = [service.source for service in trial.services]
    wait_until(lambda: all(map(cluster.is_settled, sources)), f"every acknowledgement: {results}", PATIENCE_SECONDS)
    return [
        result._replace(errors=count(cluster, service, trial.traffic.messages).errors)
        for service, result in zip(trial.services, results, strict=True)
    ]


def _name(node):
    return f"node-{node}"


async def _ignore(error):
    """Keep the client from logging an error that it also raises."""
