"""The message formats of well-known producers. docs/producers.md gives the sources.

Changing a key path changes what a duplicate is, so every existing tree would have to confirm it (R624).
"""

from collections.abc import Mapping
from dataclasses import dataclass

CLOUDEVENTS = "cloudevents"


@dataclass(frozen=True, slots=True)
class KeyPart:
    """The path and default type of a key column. `unusable_types` cannot hold the producer's values."""

    path: str
    type: str = "string(255)"
    unusable_types: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Preset:
    """The defaults for one producer. `type`, `content`, `each` and `case` are as in `Producer`.

    Attributes:
        title: The producer's name in prose.
        broker: The kind of broker that usually delivers its messages.
        id_caveats: When the key skips a distinct message or processes one twice. The starter spec states this.
        resend_period: How long it can resend a message, automatically or on request. Empty if there is no known limit.
        retries: Whether it sends a failed webhook request again by itself.
        needs_worker: Whether it waits so briefly for a response that a first spec gets `broker.worker`.
        form_field: The field that holds the whole JSON body when the producer sends a form.
        unbatched_brokers: The brokers to which it sends single messages, so that `each` does not apply.
        keyed_types: The categories of types whose events the key tells apart. Empty if it does so for all types.
        unsent_types: A regular expression that finds the types and `ignore` patterns that it cannot send.
        type_advice: How to write such a type instead.
    """

    title: str
    broker: str
    key: Mapping[str, KeyPart]
    id_caveats: str
    type: str = ""
    content: str = "body"
    each: str = ""
    case: str = ""
    resend_period: str = ""
    retries: bool = True
    needs_worker: bool = False
    form_field: str = ""
    unbatched_brokers: tuple[str, ...] = ()
    keyed_types: tuple[str, ...] = ()
    unsent_types: str = ""
    type_advice: str = ""


PRODUCER_PRESETS = {
    "stripe": Preset(
        title="Stripe",
        broker="webhook",
        key={"event_id": KeyPart("body.id", unusable_types=("uuid", "bigint"))},
        type="body.type",
        content="body.data.object",
        resend_period="30d",
        id_caveats=(
            "Two events for one change have different ids, so both are processed. That includes a snapshot event and"
            " its thin version, whose `snapshot_event` names the other: handle only one of the two types."
        ),
        unsent_types=r"[A-Z]|^(?!ping$)[^.*]+$",
        type_advice="write lower-case names with dots, such as `invoice.paid`",
    ),
    "github": Preset(
        title="GitHub",
        broker="webhook",
        key={"event_id": KeyPart("header.X-GitHub-Delivery", unusable_types=("bigint",))},
        type="header.X-GitHub-Event",
        resend_period="7d",
        retries=False,
        needs_worker=True,
        form_field="payload",
        id_caveats=(
            "The id names the event, so all webhooks that receive it share the id. If several webhooks or apps post"
            " to one route, add `header.X-GitHub-Hook-ID` to the key, or only the first payload is processed."
        ),
        unsent_types=r"[^a-z0-9_*]",
        type_advice="write the event alone, such as `pull_request`, and read `action` as a field of the message",
    ),
    "shopify": Preset(
        title="Shopify",
        broker="webhook",
        # Not X-Shopify-Event-Id, which the different webhooks of one merchant action share.
        key={"event_id": KeyPart("header.X-Shopify-Webhook-Id", unusable_types=("bigint",))},
        type="header.X-Shopify-Topic",
        resend_period="4h",
        needs_worker=True,
        id_caveats="Two subscriptions to one topic give two ids, so both messages are processed.",
        # The topic of an Events subscription is the name of a resource, such as `Product`.
        unsent_types=r"[A-Z]{2}|[A-Z].*/|/.*[A-Z]",
        type_advice="write the topic as its header has it, such as `orders/paid`",
    ),
    "standard-webhooks": Preset(
        title="Standard Webhooks",
        broker="webhook",
        key={"event_id": KeyPart("header.webhook-id")},
        type="body.type",
        content="body.data",
        resend_period="90d",
        id_caveats=(
            "Retries should keep the id, but those of Supabase Auth do not, so each is processed. The id is unique"
            " only for one sender, so give each sender its own consumer."
        ),
    ),
    "svix": Preset(
        title="Svix",
        broker="webhook",
        key={"event_id": KeyPart("header.svix-id", unusable_types=("uuid", "bigint"))},
        type="body.type",
        content="body.data",
        resend_period="90d",
        id_caveats="Retries keep the id. It is unique only for one sender, so give each sender its own consumer.",
    ),
    "slack": Preset(
        title="Slack",
        broker="webhook",
        key={"event_id": KeyPart("body.event_id", unusable_types=("uuid", "bigint"))},
        type="body.event.type",
        content="body.event",
        resend_period="1d",
        needs_worker=True,
        id_caveats=(
            "The id names the event, not the chat message. One message can cause several events, such as `message`"
            " and `app_mention`, and each is processed."
        ),
        unsent_types=r"[A-Z.]",
        type_advice="write the event's type, such as `message` for the subscription `message.channels`",
    ),
    "sns": Preset(
        title="Amazon SNS",
        broker="sqs",
        key={"event_id": KeyPart("body.MessageId", unusable_types=("bigint",))},
        content="body.Message",
        resend_period="23d",
        id_caveats=(
            "SNS assigns the id, so a publisher that repeats its call creates a second message. Prefer your"
            " publisher's own id."
        ),
    ),
    "eventbridge": Preset(
        title="Amazon EventBridge",
        broker="sqs",
        key={"event_id": KeyPart("body.id", unusable_types=("bigint",))},
        type="body.detail-type",
        content="body.detail",
        resend_period="1d",
        id_caveats=(
            "EventBridge assigns the id, so a repeated call creates a second message. Replication by a global"
            " endpoint or a replay from an archive can change the id too. Prefer an id in `body.detail`."
        ),
    ),
    "s3": Preset(
        title="Amazon S3",
        broker="sqs",
        key={
            "bucket": KeyPart("body.s3.bucket.name", "ascii(255)"),
            # A URL-encoded object key can have 3,072 characters, which is too long for an index.
            "object_key": KeyPart("body.s3.object.key", "digest"),
            "sequencer": KeyPart("body.s3.object.sequencer", "ascii(128)", unusable_types=("uuid", "bigint")),
        },
        type="body.eventName",
        content="body.s3.object",
        each="body.Records",
        # Other events have no sequencer, or repeat that of the upload, as restore events do.
        keyed_types=("ObjectCreated", "ObjectRemoved", "LifecycleExpiration"),
        id_caveats=(
            "The key identifies only the events that create or delete an object. Keep other events off the queue."
        ),
        unsent_types=r"^s3:|^Object(Created|Removed)$",
        type_advice="write it as in `ObjectCreated:Put`; only some S3-compatible servers send the prefix `s3:`",
    ),
    "pubsub": Preset(
        title="Google Cloud Pub/Sub",
        broker="webhook",
        key={"event_id": KeyPart("body.message.messageId", unusable_types=("uuid",))},
        content="body.message.data",
        resend_period="31d",
        id_caveats=(
            "Ids are unique only within a topic, so give each topic its own consumer. Pub/Sub assigns the id, so a"
            " publisher that repeats its call creates a second message. Prefer your publisher's own id."
        ),
    ),
    "event-grid": Preset(
        title="Azure Event Grid",
        broker="webhook",
        key={"event_id": KeyPart("body.id")},
        type="body.eventType",
        content="body.data",
        each="body",
        resend_period="1d",
        unbatched_brokers=("azure-service-bus",),
        id_caveats=(
            "A second send is applied twice unless the publisher sets the id. Nothing checks that it is unique: add"
            " `body.topic` to the key if ids can repeat across topics."
        ),
    ),
    "debezium-outbox": Preset(
        title="Debezium",
        broker="kafka",
        key={"event_id": KeyPart("header.id")},
        id_caveats="The id is that of the outbox row. Unless it is a UUID, the rows of two outbox tables can share it.",
    ),
    "masstransit": Preset(
        title="MassTransit",
        broker="rabbitmq",
        key={"message_id": KeyPart("body.messageId", "uuid", unusable_types=("bigint",))},
        type="body.messageType",
        content="body.message",
        case="camel",
        id_caveats=(
            "A second send is applied twice unless the publisher sets `MessageId`. So is a redelivery with"
            " `ReplaceMessageId`."
        ),
        unsent_types=r"^(?!urn:)[^*]+$",
        type_advice="write the message's URN, such as `urn:message:Shop:OrderPaid`, unless it has a custom one",
    ),
    # In every content mode, `header` holds the event's attributes and `body` its data.
    CLOUDEVENTS: Preset(
        title="CloudEvents",
        broker="kafka",
        key={"source": KeyPart("header.source", "string(250)"), "event_id": KeyPart("header.id", "string(200)")},
        type="header.type",
        id_caveats="The producer must keep `source` and `id` together unique, and keep both when it resends an event.",
    ),
}


def stripe_event_path(content: str, type_path: str) -> str:
    """Return the path of Stripe's event, given the producer's. It is below `body` if a relay wraps the event."""
    for path, suffix in ((content, ".data.object"), (type_path, ".type")):
        if path.startswith("body.") and path.endswith(suffix):
            return path.removesuffix(suffix)
    return "body"
