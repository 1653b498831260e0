"""Chooses the modules of the generated package, and renders each from its template and context."""

from typing import TYPE_CHECKING, Any

from inboxgen.brokers import client_of
from inboxgen.model import FileKind, Inbox, OutboxBroker, RenderedFile
from inboxgen.names import REQUIRES_MODULE, RUNTIME_DISTRIBUTION
from inboxgen.runtime.version import exact_version
from inboxgen.targets.package import external, operations
from inboxgen.targets.package.batches import BatchesContext
from inboxgen.targets.package.caller import caller_modules
from inboxgen.targets.package.classifier import ClassifierContext
from inboxgen.targets.package.consumers import ConsumersContext
from inboxgen.targets.package.core import core_files
from inboxgen.targets.package.dead_letters import DeadLettersContext
from inboxgen.targets.package.decoding import DecodingContext, decoding_modules
from inboxgen.targets.package.deliveries import DispatchContext
from inboxgen.targets.package.exports import ExportsContext
from inboxgen.targets.package.handlers import HandlerContext
from inboxgen.targets.package.key import KeyContext
from inboxgen.targets.package.messages import MessagesContext, has_references
from inboxgen.targets.package.models import model_modules
from inboxgen.targets.package.operations.commands import MainContext
from inboxgen.targets.package.outbox import OutboxContext
from inboxgen.targets.package.results import ResultsContext
from inboxgen.targets.package.runtime import RuntimeContext
from inboxgen.targets.package.shared import SharedContext
from inboxgen.targets.package.standalone import standalone_modules
from inboxgen.targets.package.transport import transport_modules
from inboxgen.targets.package.versions import VersionsContext
from inboxgen.targets.package.webhook import VerifyContext, has_verify_module
from inboxgen.targets.rendering.render import fill_template, format_sources, render, template_variables

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

    Context = DataclassInstance


def package_files(inbox: Inbox) -> tuple[RenderedFile, ...]:
    """Render every file of the package, including the skeletons of the user-owned ones."""
    shared = shared_context(inbox)
    modules_by_kind = {
        FileKind.GENERATED: _generated_modules(inbox),
        FileKind.USER_OWNED: {} if inbox.caller_transaction else _user_owned_modules(inbox),
    }
    if inbox.outbox and inbox.outbox.broker is OutboxBroker.OWN:
        modules_by_kind[FileKind.USER_OWNED]["sender"] = SharedContext(inbox)
    contexts = modules_by_kind[FileKind.GENERATED] | modules_by_kind[FileKind.USER_OWNED]
    sources = {module: _fill_module(module, shared, context) for module, context in contexts.items()}
    formatted = format_sources(sources, inbox)
    texts_by_kind = {
        kind: {f"{module}.py": formatted[module] for module in modules} for kind, modules in modules_by_kind.items()
    }
    texts_by_kind[FileKind.GENERATED] |= _runtime_files(inbox, texts_by_kind[FileKind.GENERATED])
    return tuple(
        RenderedFile(f"{inbox.package}/{path}", text, kind)
        for kind, texts in texts_by_kind.items()
        for path, text in texts.items()
    )


def _runtime_files(inbox: Inbox, modules: dict[str, str]) -> dict[str, str]:
    """Return the `_core` folder that `modules` need, or the module that checks the installed runtime."""
    if not inbox.installed_runtime:
        return core_files(modules)
    check = render("package/_requires.py.j2", inbox=inbox, distribution=RUNTIME_DISTRIBUTION, version=exact_version())
    return {REQUIRES_MODULE: check}


def _generated_modules(inbox: Inbox) -> dict[str, Context]:
    """Return the context of each module that is regenerated when the spec changes."""
    if inbox.standalone:
        return standalone_modules(inbox)
    if inbox.caller_transaction:
        return caller_modules(inbox)
    shared = SharedContext(inbox)
    modules: dict[str, Context] = {
        "__init__": ExportsContext(inbox),
        **model_modules(inbox),
        "key": KeyContext(inbox),
        "classifier": ClassifierContext(inbox),
        "faults": shared,
        "runtime": RuntimeContext(inbox),
        "consumers": ConsumersContext(inbox),
        "handlers/__init__": shared,
        "testing": shared,
    }
    main = MainContext(inbox)
    if inbox.app or inbox.transport or main.commands:
        modules["wiring"] = shared
    if shared.external:
        modules["external"] = external.ExternalContext(inbox)
    if shared.batches:
        modules["batches"] = BatchesContext(inbox)
    if inbox.messages:
        modules["messages"] = MessagesContext(inbox)
    if shared.results:
        modules["results"] = ResultsContext(inbox)
    if inbox.telemetry:
        modules["telemetry"] = shared
    if inbox.outbox:
        modules["outbox"] = OutboxContext(inbox, inbox.outbox)
        modules["publisher"] = shared
    if inbox.versions:
        modules["versions"] = VersionsContext(inbox)
    if inbox.letters:
        modules["dead_letters"] = DeadLettersContext(inbox)
        modules["failures"] = DispatchContext(inbox)
    if inbox.letters or inbox.transport:
        modules |= decoding_modules(inbox)
        if (dispatch := DispatchContext(inbox)).keeps_encoded_ids:
            modules["encoded_ids"] = dispatch
    modules |= operations.operation_modules(inbox)
    modules |= transport_modules(inbox)
    return modules


def _user_owned_modules(inbox: Inbox) -> dict[str, Context]:
    """Return the context of each module that starts as a skeleton for the user to edit."""
    modules: dict[str, Context] = {}
    if has_references(inbox.messages):
        modules["payloads"] = SharedContext(inbox)
    if inbox.own_decoder:
        modules["decoder"] = DecodingContext(inbox)
    if inbox.transport and inbox.transport.own_connection:
        modules["connection"] = SharedContext(inbox)
    if has_verify_module(inbox) and (client := client_of(inbox)):
        modules["verify"] = VerifyContext(inbox, client)
    for consumer in inbox.consumers:
        modules[f"handlers/{consumer.identifier}"] = HandlerContext(consumer)
    return modules


def shared_context(inbox: Inbox) -> dict[str, Any]:
    """Return the variables that every template of the package can use."""
    return template_variables(SharedContext(inbox))


def _fill_module(module: str, shared: dict[str, Any], context: Context) -> str:
    """Fill in the template that has the module's name, or the one that the context's `source` names."""
    variables = shared | template_variables(context)
    return fill_template(f"package/{variables.get('source', module)}.py.j2", variables, variables["inbox"])
