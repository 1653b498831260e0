"""Names the class of an exception for the column `error_class` of a dead letter.

The commands group dead letters by that name, and some names decide what a dead letter
proves. The name of one of the runtime's exceptions must therefore be the same in every
release, wherever the class is defined.
"""

from ...support.own_modules import name_in_core

# The module that is stored for each exception of the runtime. Never change a line.
# {package} is the generated package and {core} is its `_core`. With an installed
# runtime, both are `inboxgen_runtime`. {api} is `aio` or `sync`.
STORED_MODULES = {
    "AmbiguousId": "{core}.webhook.requests",
    "AtomicityError": "{core}.guards",
    "ChannelError": "{core}.brokers.rabbitmq.amqp",
    "CommandError": "{core}.support.command_results",
    "Denied": "{core}.brokers.nats.connection",
    "EventNotFinished": "{core}.brokers.aws_lambda.events",
    "HandlerCancelled": "{core}.deliveries.cancellation",
    "JetStreamError": "{core}.brokers.nats.connection",
    "LeaseLost": "{core}.{api}.features.external.lease",
    "MarkersCommitted": "{core}.features.batches",
    "MissingKey": "{core}.core.database",
    "MissingTenant": "{core}.application.flask_tenants",
    "MissingTopic": "{core}.brokers.kafka.topics",
    "OlderThanRetention": "{package}.old_records",
    "PoisonMessage": "{core}.{api}.deliveries.header_attempts",
    "Postponed": "{core}.features.batches",
    "RefusedWithoutMarker": "{core}.errors",
    "Rejected": "{core}.worker.protocol",
    "SharedSource": "{core}.worker.protocol",
    "TimeLimitError": "{core}.brokers.dramatiq.actors",
    "TooLarge": "{package}.decoding.errors",
    "Unavailable": "{core}.deliveries.decisions",
    "UnconfirmedCommit": "{core}.core.postgresql",
    "Undecodable": "{package}.decoding",
    "Unreachable": "{core}.deliveries.decisions",
    "Unroutable": "{core}.brokers.rabbitmq.amqp",
    "UnsupportedDatabase": "{core}.outbox.connections",
    "UnsupportedLibrary": "{core}.core.sqlalchemy_internals",
    "Unusable": "{core}.deliveries.decisions",
    "UnusableURL": "{core}.engines.urls",
    "UsageError": "{core}.support.command_results",
}


def stored_name(error_class: type[BaseException]) -> str:
    """Return the qualified name under which a dead letter stores the class."""
    module, name = error_class.__module__, error_class.__qualname__
    inside_core = name_in_core(module)
    if inside_core and name in STORED_MODULES:
        core = module.removesuffix(f".{inside_core}")
        module = STORED_MODULES[name].format(
            core=core,
            package=core.removesuffix("._core"),
            api="aio" if inside_core.endswith("_async") else "sync",
        )
    return f"{module}.{name}"
