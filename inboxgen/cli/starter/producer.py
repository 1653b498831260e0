"""The starter spec that `inboxgen init --producer` writes."""

from collections.abc import Sequence
from dataclasses import dataclass
from textwrap import fill

from inboxgen.brokers import CLIENTS
from inboxgen.cli.starter.webhook_worker import WORKER, needs_worker
from inboxgen.model import Api
from inboxgen.model.presets import PRODUCER_PRESETS


@dataclass(frozen=True, slots=True)
class _Example:
    """A message of one producer. The defaults are placeholders for producers whose users define the content."""

    types: tuple[str, ...] = ()
    message: str = "OrderPaid"
    fields: tuple[str, ...] = ("order_id: string", "amount: decimal")
    ignored: str = ""


# The type depends on the request that created the object. The AWS CLI and SDKs upload a large file in parts.
_S3_CREATIONS = tuple(f"ObjectCreated:{request}" for request in ("Put", "Post", "Copy", "CompleteMultipartUpload"))
_EXAMPLES = {
    "stripe": _Example(("invoice.paid",), "InvoicePaid", ("id: string", "amount_paid: bigint")),
    "github": _Example(("push",), "Push", ("ref: string", "before: string", "after: string"), ignored="ping"),
    "shopify": _Example(("orders/paid",), fields=("id: bigint", "total_price: decimal", "created_at: datetime")),
    "standard-webhooks": _Example(("order.paid",)),
    "svix": _Example(("order.paid",)),
    "slack": _Example(("app_mention",), "AppMention", ("user: string?", "text: text")),
    "sns": _Example(),
    "eventbridge": _Example(("OrderPaid",)),
    "s3": _Example(_S3_CREATIONS, "ObjectCreated", ("key: text", "size: bigint")),
    "pubsub": _Example(),
    "event-grid": _Example(("Microsoft.Storage.BlobCreated",), "BlobCreated", ("url: text",)),
    "debezium-outbox": _Example(),
    "masstransit": _Example(("urn:message:Shop:OrderPaid",)),
    "cloudevents": _Example(("com.example.order.paid",)),
}

_DEFAULT_DIALECTS = ("postgresql", "sqlite")
_WORKER_COMMENT = (
    "# With `worker`, the route only stores each request. The command `run` calls and retries the handler.\n"
)
_STARTER = """\
# The `{name}` inbox deduplicates {preset.title} messages.
# Run `inboxgen new` on this file after each edit. For the keys, start at inboxgen's docs/spec.md.
inbox: {name}

# The databases of production and of your tests: postgresql, mssql, sqlite, mysql, mariadb.
dialects: [{dialects}]
api: {client.api}
{worker_comment}broker: {{kind: {client.broker}, client: {client.name}{worker}}}

# The deduplication key is read from {key_paths}.
{id_caveats}
producer: {producer}

# Store the messages that cannot be processed, so that you can replay them.
dead_letters: true

# Install the runtime as a dependency. By default, it is copied into the package's _core/.
# runtime: library

# An example. List the fields that your handler needs from `{preset.content}`.
messages:
  {example.message}:
    {fields}

consumers:
  {name}_consumer:
    {options}
"""


def producer_starter(name: str, producer: str, *, is_async: bool = False, dialects: Sequence[str] = ()) -> str:
    """Return a commented spec for the inbox `name` and the preset `producer`."""
    preset = PRODUCER_PRESETS[producer]
    example = _EXAMPLES[producer]
    clients = [client for client in CLIENTS if client.broker == preset.broker]
    api = Api.ASYNC if is_async else Api.SYNC
    dialects = dialects or _DEFAULT_DIALECTS
    has_worker = needs_worker(producer, dialects)
    return _STARTER.format(
        dialects=", ".join(dialects),
        worker=f", {WORKER}" if has_worker else "",
        worker_comment=_WORKER_COMMENT if has_worker else "",
        name=name,
        producer=producer,
        preset=preset,
        example=example,
        client=next((client for client in clients if client.api == api), clients[0]),
        key_paths=", ".join(f"`{part.path}`" for part in preset.key.values()),
        id_caveats=fill(preset.id_caveats, 110, initial_indent="# ", subsequent_indent="# ", break_on_hyphens=False),
        fields="\n    ".join(example.fields),
        options="\n    ".join(_consumer_options(example)),
    )


def _consumer_options(example: _Example) -> list[str]:
    if not example.types:
        return [f"handles: {example.message}"]
    return [
        "handles:",
        *(f'  "{type_}": {example.message}' for type_ in example.types),
        '# Other types are dead-lettered unless they match a pattern in `ignore`. "*" matches all of them.',
        f"ignore: [{example.ignored}]" if example.ignored else '# ignore: ["*"]',
    ]
