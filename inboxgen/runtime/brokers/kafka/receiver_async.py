"""Receives records from Kafka, and settles them by committing offsets."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import groupby
from logging import Logger
from time import monotonic

from confluent_kafka import KafkaException

from ...deliveries.counters import REASON_HEADER, attempts_of, failures_of
from ...deliveries.decisions import Decision, Unavailable, Unusable
from ...sessions.factories_async import Factory
from ...worker.protocol import Message, Rejected, Subscription
from ...worker.receiver_async import Receiver
from .configuration import client_config, remove_latest
from .dead_letters import DeadLetterTopic
from .flavor_async import ClientCalls
from .groups import Group
from .member import Member
from .partitions import Receipt
from .resets import shared_group_fix
from .retries import is_id_conflict, is_transient
from .settings import KafkaSettings
from .start import start_at_end
from .topics import Topic

# The checks at startup that only some specs need. See the modules `retention`,
# `offsets` and `versions`.
RetentionCheck = Callable[[Topic, Logger], None]
OffsetCheck = Callable[[Factory, Subscription, Group, ClientCalls], Awaitable[None]]


class KafkaReceiver(Receiver[Receipt]):
    """One member of a consumer's group."""

    default_prefetch = 500
    poll_seconds = 1  # a rebalance waits until every member has polled
    records_attempts = True
    _member: Member
    _dead_letters: DeadLetterTopic
    _starts_at_end: bool
    _instance_id: str  # empty unless the member is static

    def __init__(
        self,
        settings: KafkaSettings,
        subscription: Subscription,
        *,
        check_retention: RetentionCheck | None = None,
        check_markers: OffsetCheck | None = None,
        check_versions: OffsetCheck | None = None,
    ) -> None:
        super().__init__(subscription)
        self._settings = settings
        self._check_retention = check_retention
        self._offset_checks = (check_markers, check_versions)
        self._has_table = subscription.worker.deliveries.has_table
        # The number to commit with a record. A dead-letter table counts the failures.
        self._count_of = attempts_of if self._has_table else failures_of
        self._resources = ExitStack()
        self._client = ClientCalls()

    @property
    def shared_resource(self) -> str:
        """The consumer group, which a `group.id` in the URL overrides."""
        group = f"the group.id {self._member.group.name}"
        if self._settings.allows_shared_group:
            return f"{group} on topic {self.subscription.source}"
        return group

    @property
    def sharing_fix(self) -> str:
        """How to give a consumer another group without rereading its topic."""
        return shared_group_fix(self._member.group.name)

    async def open(self) -> None:
        """Connect and check the topic, without joining the group."""
        try:
            await self._client.call(self._connect)
            group = self._member.group
            for check in self._offset_checks:
                if check is not None and self.sessions is not None:
                    await check(self.sessions, self.subscription, group, self._client)
            if self._starts_at_end:
                await self._client.call(
                    start_at_end, self._member, self._settings.starts
                )
        except KafkaException as error:
            cause = error.args[0]
            raise (Unavailable if is_transient(cause) else Unusable)(
                f"cannot read topic {self.subscription.source}: {cause.str()}. "
                "Check the client settings, and the ACLs of the topic and the group"
            ) from None

    async def receive(self, limit: int, timeout: float) -> list[Message[Receipt]]:
        """Return records of the partitions that are not waiting for a retry."""
        return await self._client.call(self._receive, limit, timeout)

    async def acknowledge(self, messages: Sequence[Message[Receipt]]) -> None:
        """Commit the offsets that follow these records, in one request."""
        for message in messages:
            receipt = message.raw
            receipt.partition.finish(receipt.offset)
        await self._client.call(self._member.commit)

    async def retry(self, message: Message[Receipt], decision: Decision) -> None:
        """Pause the record's partition, and commit its failure count."""
        receipt = message.raw
        message.delivery = message.delivery.retried(decision.headers)
        receipt.partition.put_back([message])
        receipt.partition.retry_at = monotonic() + decision.delay
        receipt.partition.move_to(receipt.offset, self._count_of(message.delivery))
        await self._client.call(self._member.try_commit)

    async def dead_letter(self, message: Message[Receipt], decision: Decision) -> None:
        """Produce a confirmed copy, then commit the next offset."""
        receipt = message.raw
        reason = str(decision.headers[REASON_HEADER])
        await self._client.call(self._dead_letters.send, message.delivery, reason)
        receipt.partition.finish(receipt.offset)
        await self._client.call(self._member.try_commit)

    async def release(self, messages: Sequence[Message[Receipt]]) -> None:
        """Queue records again. Their offsets stay uncommitted."""
        for partition, records in groupby(
            messages, lambda message: message.raw.partition
        ):
            partition.put_back(list(records))

    async def record_attempt(self, message: Message[Receipt]) -> None:
        """Commit a failure in advance, which stays if the record crashes the worker."""
        receipt = message.raw
        receipt.partition.move_to(receipt.offset, self._count_of(message.delivery) + 1)
        await self._client.call(partial(self._member.commit, is_urgent=True))

    async def check_destinations(self) -> None:
        """Look for the dead-letter topic."""
        if not self._has_table:
            destinations = self.subscription.worker.destinations
            await self._client.call(
                self._member.topic.check_dead_letter_topic, destinations
            )

    def owns(self, message: Message[Receipt]) -> bool:
        """Return False if the partition was revoked after the record was fetched."""
        receipt = message.raw
        return (
            self._member.partitions.get(receipt.partition.number) is receipt.partition
        )

    async def close(self) -> None:
        """Leave the group, and disconnect."""
        await self._client.call(self._resources.close)

    def _connect(self) -> None:
        subscription = self.subscription
        settings = self._settings
        config = client_config(
            subscription.url,
            subscription.name,
            settings.max_poll_seconds,
            subscription.user_settings(),
        )
        self._starts_at_end = remove_latest(config)
        if instance_id := config.get("group.instance.id"):
            place = (subscription.consumer, subscription.source)
            config["group.instance.id"] = self._resources.enter_context(
                settings.instance_ids.reserve(config["group.id"], instance_id, place)
            )
        self._instance_id = config.get("group.instance.id", "")
        topic = Topic(subscription.source, config)
        self._resources.callback(topic.close)
        if not self._has_table:
            topic.check_dead_letter_topic(subscription.worker.destinations)
        if self._check_retention is not None:
            self._check_retention(topic, settings.log)
        self._dead_letters = DeadLetterTopic(
            topic.dead_letter_name, subscription.consumer, config, settings
        )
        self._resources.callback(self._dead_letters.close)
        if not self._has_table:
            self._dead_letters.check_limits(topic)
        group = Group(topic, config, settings, subscription.owner)
        self._resources.callback(group.close)
        self._member = Member(group, self.prefetch, settings)
        self._resources.callback(self._member.commit_before_closing)
        self._member.check_committed_offsets()
        self._check_owner()
        if group.name != subscription.name:
            settings.log_once.warning(
                "%s uses the group.id %s from the client settings. Another consumer "
                "with these settings could take some of its records before that is "
                "detected. Make it this consumer's broker_name, and remove group.id.",
                subscription.consumer,
                group.name,
            )

    def _check_owner(self) -> None:
        # A group.id from the URL may also be in use by another process's consumer.
        if self._member.group.name != self.subscription.name:
            self._member.check_owner()

    def _receive(self, limit: int, timeout: float) -> list[Message[Receipt]]:
        try:
            self._check_owner()
        except KafkaException as error:
            if not is_transient(error.args[0]):  # otherwise, the next check will do
                raise
        self._dead_letters.serve_callbacks()
        instance_ids = self._settings.instance_ids
        group = self._member.group.name
        try:
            messages = self._member.receive(limit, timeout, self.blocked_groups)
        except (KafkaException, Rejected) as error:
            if is_id_conflict(error):
                raise instance_ids.record_conflict(group, self._instance_id) from None
            raise
        is_contested = instance_ids.has_recent_conflict(group, self._instance_id)
        self.is_fetching = self._member.is_working and not is_contested
        self.outage_reason = self._member.outage_reason
        return messages
