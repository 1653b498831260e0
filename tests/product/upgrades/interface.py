"""The public interface of inboxgen and of a generated package, as a mapping of names to parameters.

A parameter is written as in a signature, without annotation or value: `key`, `noted=`, `*`, `**options`.
"""

import argparse
import dataclasses
import enum
import importlib
import inspect
import pkgutil
import runpy
import sys
from collections import Counter
from contextlib import suppress
from itertools import takewhile
from unittest import mock

import click
import sqlalchemy

from tests.support.library import RUNTIME_PACKAGE

# Names that the manual, `inboxgen new` and the user-owned skeletons tell users to import from submodules.
# Those of the previous release stay listed. All classes of `messages` are public too.
SUBMODULE_NAMES = {
    "batches": ["MarkersCommitted"],
    "consumers": ["Unfinished"],
    "decoding": ["Delivery", "Undecodable"],
    "external": ["Claim", "LeaseLost", "NotApplied"],
    "faults": ["Fault"],
    "models": ["AppliedVersion", "Base", "DeadLetter", "Marker", "OutboxRow", "include_in_create_all", "with_inbox"],
    "operations.pooling": ["connect_args_for"],
    "outbox": ["OutgoingMessage", "publish", "relay_once"],
    "payloads": ["load"],
    "runtime": ["after_commit", "service_session"],
    "sender": ["send"],
    "testing": ["include_in_create_all", "run_worker", "sessions_in", "simulate_commits"],
    "transport": ["add_actors", "add_tasks", "sqs_handler", "webhooks"],
    "webhook.settings": ["required_list", "required_setting"],
    "wiring": ["check_wiring"],
}
# The new parameters of this version's deliberate breaks. Each needs its step in docs/upgrading.md. Empty this after
# recording a release.
CHANGED_ON_PURPOSE = {}


def of_generator():
    """Describe the subcommands, flags, spec keys and route test of the importable inboxgen."""
    from inboxgen.cli import inboxgen
    from inboxgen.spec import json_schema

    context = click.Context(inboxgen)
    commands = {f"inboxgen {name}": inboxgen.get_command(context, name) for name in inboxgen.list_commands(context)}
    interface = {}
    for name, command in {"inboxgen": inboxgen, **commands}.items():
        arguments = [parameter for parameter in command.params if isinstance(parameter, click.Argument)]
        interface[name] = ["argument" if parameter.required else "argument=" for parameter in arguments]
        for option in command.params:
            if option not in arguments:
                interface |= _flags(name, option.opts, getattr(option.type, "choices", None))
    schema = json_schema()
    return interface | {key: [] for key in _spec_keys(schema, schema["$defs"], "spec")} | _of_route_test()


def _of_route_test():
    """Describe the names of `inboxgen.testing`, and those that `skip` accepts."""
    from inboxgen import testing

    public = {f"inboxgen.testing.{name}": getattr(testing, name) for name in testing.__all__}
    return _of_values(public) | {f"inboxgen.testing skip {name}": [] for name in testing._SKIP_NAMES}


def _flags(command, flags, choices):
    values = ["", *(f" {choice}" for choice in choices or ())]
    return {f"{command} {flag}{value}": [] for flag in flags for value in values}


def _spec_keys(node, definitions, path):
    yield path
    for value in [node["const"]] if "const" in node else node.get("enum", ()):
        yield f"{path}: {value}"
    if "$ref" in node:
        yield from _spec_keys(definitions[node["$ref"].rpartition("/")[2]], definitions, path)
    for alternative in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
        yield from _spec_keys(alternative, definitions, path)
    for key, child in node.get("properties", {}).items():
        yield from _spec_keys(child, definitions, f"{path}.{key}")
    for child in (node.get("items"), node.get("additionalProperties"), *node.get("patternProperties", {}).values()):
        if isinstance(child, dict):
            yield from _spec_keys(child, definitions, f"{path}.*")


def of_package(package):
    """Describe the names, signatures, subcommands and flags of a generated package."""
    public = defined_in(package, package)
    interface = {f"__all__ {name}": [] for name in getattr(package, "__all__", ())}
    modules = {module.name for module in pkgutil.iter_modules(package.__path__)}
    if "messages" in modules:
        public |= {f"messages.{name}": value for name, value in defined_in(package.messages, package).items()}
    for path, names in SUBMODULE_NAMES.items():
        if module := _submodule(package, path):
            public |= {f"{path}.{name}": getattr(module, name) for name in names if hasattr(module, name)}
    interface |= _of_values(public)
    if "__main__" in modules and (parser := _parser_of(package)):
        interface |= _of_parser(parser, "python -m")
    return interface


def _submodule(package, path):
    """Import a module of the package. Return None if the package has no such module."""
    name = f"{package.__name__}.{path}"
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        if f"{name}.".startswith(f"{error.name}."):
            return None
        raise


def defined_in(module, package):
    """Return the module's public classes and functions that come from the package, or from its installed runtime."""
    sources = (package.__name__, RUNTIME_PACKAGE)
    return {
        name: value
        for name, value in vars(module).items()
        if not name.startswith("_") and getattr(value, "__module__", "").startswith(sources)
    }


def _of_values(classes_and_functions):
    interface = {}
    for name, value in classes_and_functions.items():
        interface |= _of_class(name, value) if inspect.isclass(value) else {name: parameters(value)}
    return interface


def _of_class(name, cls):
    if issubclass(cls, enum.Enum):
        interface = {f"{name}.{member}": [] for member in cls.__members__}
        return interface | {f"{name}({member.value!r})": [] for member in cls if isinstance(member.value, str)}
    if issubclass(cls, BaseException):
        return {f"{name} is a {base.__name__}": [] for base in cls.__mro__ if base.__module__ == "builtins"}
    if mapper := sqlalchemy.inspect(cls, raiseerr=False):
        return {f"{name}.{attribute.key}": [] for attribute in mapper.attrs}
    interface = {name: parameters(cls)}
    if dataclasses.is_dataclass(cls):
        interface[f"{name} is a dataclass"] = []
    if issubclass(cls, tuple):
        # One more field would break programs that unpack it.
        interface[f"{name} is a tuple of {len(cls._fields)}"] = []
    for attribute, value in inspect.getmembers(cls):
        if not attribute.startswith("_") and not inspect.ismethoddescriptor(value):
            interface[f"{name}.{attribute}"] = parameters(value) if inspect.isroutine(value) else []
    return interface


def parameters(function):
    """List a callable's parameters, after the word `async` for a coroutine function."""
    declared = inspect.signature(function).parameters.values()
    bare = [
        parameter.replace(
            annotation=parameter.empty, default=parameter.empty if parameter.default is parameter.empty else None
        )
        for parameter in declared
    ]
    listed = str(inspect.Signature(bare)).strip("()").replace("=None", "=").replace(",", "").split()
    return ["async", *listed] if inspect.iscoroutinefunction(function) else listed


def _parser_of(package):
    """Run the package's command line until it parses its arguments, so that no private name is needed."""
    sys.modules.pop(f"{package.__name__}.__main__", None)
    stop = mock.patch.object(argparse.ArgumentParser, "parse_known_args", autospec=True, side_effect=SystemExit)
    with stop as parse, mock.patch.object(sys, "argv", ["inbox"]), suppress(SystemExit):
        runpy.run_module(package.__name__, run_name="__main__")
    return parse.call_args.args[0] if parse.called else None


def _of_parser(parser, command):
    interface = {command: []}
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                interface |= _of_parser(subparser, f"{command} {name}")
        elif action.option_strings:
            interface |= _flags(command, action.option_strings, action.choices)
        else:
            interface[command].append("argument=" if action.nargs in ("?", "*") else "argument")
            interface |= {f"{command} {choice}": [] for choice in action.choices or ()}
    return interface


def breaks(released, current):
    """List what `current` has removed from `released`, or changed so that a valid call could fail."""
    found = []
    for name, old in released.items():
        if name not in current:
            found.append(f"missing: {name}")
        elif not _accepts_calls(old, current[name]) and current[name] != CHANGED_ON_PURPOSE.get(name):
            found.append(f"changed: {name}({', '.join(old)}) is now ({', '.join(current[name])})")
    return found


def _accepts_calls(old, new):
    def positional(listed):
        return [each.rstrip("=") for each in takewhile(lambda each: not each.startswith("*"), listed)]

    def required(listed):
        return Counter(parameter for parameter in listed if parameter.isidentifier())

    def names(listed):
        return {parameter.rstrip("=") for parameter in listed} - {"*"}

    same_positions = positional(new)[: len(positional(old))] == positional(old)
    return same_positions and names(old) <= names(new) and required(new) <= required(old)
