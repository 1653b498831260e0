"""Three RabbitMQ 4 nodes. Every setting that decides how long a failover takes has its default."""

import asyncio
from collections import defaultdict
from contextlib import contextmanager
from uuid import uuid4

import aiormq

from tests.brokers.clusters.nodes import NODES, STARTUP_SECONDS, Cluster
from tests.brokers.clusters.service import Service
from tests.brokers.transport.ports import is_listening
from tests.brokers.transport.rabbitmq_node import NodePrograms
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until

CLIENTS = {"sync": "pika", "async": "faststream"}
_NAMES = [f"node{node}@localhost" for node in NODES]
_SETTINGS = {
    "cluster_formation.peer_discovery_backend": "classic_config",
    **{f"cluster_formation.classic_config.nodes.{node + 1}": _NAMES[node] for node in NODES},
    "disk_free_limit.absolute": "1MB",
    "raft.wal_max_size_bytes": 16_000_000,
}
_NOTES_ARGUMENTS = {"x-queue-type": "classic", "x-expires": 86_400_000}
_SEND_SECONDS = 10


class RabbitCluster(Cluster):
    """A running cluster. `url` lists all nodes, and `nodes` has the programs that control each."""

    def __init__(self, stack):
        super().__init__(stack, extra_ports=1 + len(NODES))
        mapper_port, *distribution_ports = self.extra_ports
        cookie = uuid4().hex
        self.nodes = [
            NodePrograms(4, name, self.folder, cookie, (port, mapper_port, distribution_port))
            for name, port, distribution_port in zip(_NAMES, self.ports, distribution_ports, strict=True)
        ]
        self.url = ",".join(node.url for node in self.nodes)
        self._taken = defaultdict(list)
        (self.folder / "rabbitmq.conf").write_text("".join(f"{name} = {value}\n" for name, value in _SETTINGS.items()))
        self.spawn("epmd", [self.nodes[0].port_mapper], self.nodes[0].environment)
        wait_until(lambda: is_listening(mapper_port), "the port mapper")
        self.heal()

    def launch(self, node):
        self.spawn(node, [self.nodes[node].server], self.nodes[node].environment)

    def heal(self):
        super().heal()
        serving = "length(rabbit_nodes:list_serving())"
        wait_until(lambda: self.nodes[0].evaluate(serving) == str(len(NODES)), "a whole cluster", STARTUP_SECONDS)

    @contextmanager
    def only(self, node):
        """Have the other nodes reject new clients, so that a list of URLs leads to this one."""
        others = [self.nodes[other] for other in self.up - {node}]
        for other in others:
            other.evaluate("ok = rabbit_maintenance:suspend_all_client_listeners()")
        yield
        for other in others:
            other.evaluate("ok = rabbit_maintenance:resume_all_client_listeners()")

    def cut_off(self, node, *, silently=False):
        """Separate a node from the others, while it still serves clients. `heal` restarts it.

        With `silently`, the nodes stop reading each other's packets, and no connection closes.
        """
        self.up = self.up - {node}
        for other in self.up:  # A wrong cookie keeps them from reconnecting.
            self.nodes[node].evaluate(f"erlang:set_cookie({_NAMES[other]}, cut_off)")
        for here, there in [pair for other in self.up for pair in ((node, other), (other, node))]:
            socket = f"proplists:get_value({_NAMES[there]}, erlang:system_info(dist_ctrl))"
            ignore = f"ok = inet:setopts({socket}, [{{active, false}}])"
            self.nodes[here].evaluate(ignore if silently else f"erlang:disconnect_node({_NAMES[there]})")

    def home_of(self, queue):
        """Return the node of a classic queue, or the leader of a quorum queue."""
        name = self.nodes[max(self.up)].evaluate(f"""
            {{ok, Queue}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"{queue}">>)),
            amqqueue:qnode(Queue)""")
        return _NAMES.index(name.strip("'"))

    def move_leaders(self, node):
        transfer = f"rabbit_quorum_queue:transfer_leadership(Queue, {_NAMES[node]})"
        self.nodes[node].evaluate(f"[{transfer} || Queue <- rabbit_amqqueue:list_by_type(quorum)]")

    def delete_queues(self):
        self.nodes[0].evaluate("[rabbit_amqqueue:delete(Queue, false, false, <<>>) || Queue <- rabbit_amqqueue:list()]")

    def declare(self, queue, node, arguments):
        self._call(lambda channel: channel.queue_declare(queue, durable=True, arguments=arguments), node=node)

    def send(self, sources, messages):
        async def publish_all(channel):
            await asyncio.gather(*(_publish(channel, source, message) for message in messages for source in sources))

        self._call(publish_all, seconds=_SEND_SECONDS)

    def send_redelivered(self, source, message, deliveries):
        """Send a message that reaches the idle workers after this many deliveries to another consumer."""

        async def receive_first(channel):
            received = asyncio.Queue()
            await channel.basic_consume(source, received.put, arguments={"x-priority": 1})
            await _publish(channel, source, message)
            for _ in range(deliveries - 1):
                await channel.basic_reject((await received.get()).delivery.delivery_tag, requeue=True)
            last = await received.get()
            assert (last.body, last.header.properties.headers["x-delivery-count"]) == (message.body, deliveries - 1)

        self._call(receive_first)

    def dead_letters(self, source):
        return [body for _, body in self.published(f"{source}.dead")]

    def published(self, destination):
        async def take_all(channel):
            while (message := await channel.basic_get(destination, no_ack=True)).body:
                self._taken[destination].append((message.header.properties.message_id, message.body))

        self._call(take_all)
        return self._taken[destination]

    def _call(self, function, node=None, seconds=TIMEOUT_SECONDS):
        """Await `function(channel)` on a new connection."""
        url = self.nodes[max(self.up) if node is None else node].url

        async def connect_and_call():
            async with asyncio.timeout(seconds), aiormq.Connection(url) as connection:
                await function(await connection.channel())

        try:
            asyncio.run(connect_and_call())
        except asyncio.CancelledError:  # aiormq cancels the requests of a connection that closes
            raise ConnectionError("the connection to RabbitMQ was lost") from None


def start_services(stack, cluster, *, tables=(False,), batch_api=None):
    """Start sync and async services with `--relay` and a list of URLs. Node 0 has their connections and queues.

    `tables` has the values of `dead_letters`. Without a table, the workers use the crash counters.
    The services with `batch_api` have a batch consumer.
    """
    services = [
        _new_service(stack, cluster, api, has_table, api == batch_api) for api in CLIENTS for has_table in tables
    ]
    with cluster.only(0):
        for service in services:
            cluster.declare(service.destination, 0, {"x-queue-type": "quorum"})
            service.start(cluster.url, "--declare", f"--startup-wait={TIMEOUT_SECONDS}")
            assert cluster.home_of(f"{service.source}.owner") == 0
            # Any third delivery during the last day would have left this queue.
            cluster.declare(f"{service.source}.crashes-running", 0, _NOTES_ARGUMENTS)
    return services


def _new_service(stack, cluster, api, has_table, has_batches):
    name = f"{api}-table" if has_table else api
    broker = {"kind": "rabbitmq", "client": CLIENTS[api]}
    consumers = {"credit": {"handles": "Paid"} | ({"batch": "each"} if has_batches else {})}
    return Service(stack, cluster, name, broker, outbox=True, api=api, dead_letters=has_table, consumers=consumers)


async def _publish(channel, queue, message):
    properties = aiormq.spec.Basic.Properties(message_id=message.id, delivery_mode=2)
    await channel.basic_publish(message.body, routing_key=queue, properties=properties)
