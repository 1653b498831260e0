"""Three Kafka nodes, each a broker and a controller. Only benchmarks start them."""

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from tests.brokers.clusters.nodes import NODES, STARTUP_SECONDS, Cluster
from tests.brokers.transport.servers import KAFKA_SCRIPT
from tests.brokers.transport.workers import wait_until


class KafkaCluster(Cluster):
    """Node n has the broker id n + 1."""

    def __init__(self, stack):
        super().__init__(stack, extra_ports=len(NODES))
        servers = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.url = f"kafka://{servers}"
        self.settings = {"bootstrap.servers": servers, "log_level": 0}
        self._partition_counts = {}
        self.heal()
        self.admin = AdminClient(self.settings)
        wait_until(lambda: len(self.admin.list_topics().brokers) == len(NODES), "all nodes", STARTUP_SECONDS)

    def launch(self, node):
        (self.folder / str(node)).mkdir(exist_ok=True)
        arguments = map(str, [node + 1, self.ports[node], *self.extra_ports])
        self.spawn(node, ["env", f"--chdir={node}", KAFKA_SCRIPT, "join", *arguments])

    def create(self, name, replicas, config=None):
        """Create a topic. `replicas` lists the nodes of each partition, with its leader first."""
        broker_ids = [[node + 1 for node in nodes] for nodes in replicas]
        topic = NewTopic(name, len(replicas), replica_assignment=broker_ids, config=config or {})
        self.admin.create_topics([topic])[name].result()
        self._partition_counts[name] = len(replicas)

    def send(self, sources, messages):
        """Send the messages to the partitions in turn. The producer waits for an election, and sends no copies."""
        errors = []
        producer = Producer(self.settings | {"enable.idempotence": True})
        for source in sources:
            for message in messages:
                partition = message.number % self._partition_counts[source]
                producer.produce(
                    source, message.body, partition=partition, on_delivery=lambda error, _: errors.append(error)
                )
        assert producer.flush(STARTUP_SECONDS) == 0 and not any(errors), errors

    def dead_letters(self, source):
        """Return none, because a service without a dead-letter topic must use the table."""
        assert f"{source}.dead" not in self._partition_counts
        return []
