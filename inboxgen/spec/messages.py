"""Builds the message types, and validates their names and fields."""

import keyword
import re
from dataclasses import replace

from inboxgen.model import Message, MessageField
from inboxgen.spec import shape
from inboxgen.spec.formats import FIELD_TYPE
from inboxgen.spec.hints.field_names import for_field_name
from inboxgen.spec.hints.typos import closest
from inboxgen.spec.options import required_columns
from inboxgen.spec.producer import check_path
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.reserved import CLASSES, LETTER_CLASSES, OUTBOX_CLASSES, STANDALONE_CLASSES, TYPES, WORK_CLASSES
from inboxgen.spec.standalone import is_standalone
from inboxgen.spec.tables import identifier

_MAX_PRECISION = 38


def message_types(spec: shape.Spec, report: Report) -> dict[str, Message]:
    """Return the message types by spec name, sorted so that their order in the spec does not affect the output."""
    _check_message_names(spec, report)
    builder = _Builder(spec, report)
    return {name: builder.message(name) for name in sorted(spec.messages)}


class _Builder:
    """Builds each message once, after the messages that it contains."""

    def __init__(self, spec: shape.Spec, report: Report) -> None:
        self._spec = spec
        self._report = report
        self._built: dict[str, Message] = {}
        self._in_progress: list[str] = []

    def message(self, name: str) -> Message:
        """Return the message that the spec declares as `name`."""
        if name not in self._built:
            self._in_progress.append(name)
            self._built[name] = self._build(name)
            self._in_progress.pop()
        return self._built[name]

    def _build(self, name: str) -> Message:
        declared = self._spec.messages[name]
        loc = ("messages", name)
        if isinstance(declared, str):
            check_import_path(self._report, loc, declared)
            return Message(identifier(name), (), parser=declared)
        fields = {field: self._field(identifier(field), form, (*loc, field)) for field, form in declared.items()}
        _check_field_names(self._report, loc, fields)
        return Message(identifier(name), tuple(fields.values()))

    def _field(self, name: str, form: shape.FieldForm | list[str], loc: Loc) -> MessageField:
        if isinstance(form, shape.MessageField):
            field = self._field(name, form.type, (*loc, "type"))
            field = replace(field, source=form.from_ or "", optional=field.optional or form.optional)
            self._check_source((*loc, "from"), field)
            return field
        if isinstance(form, list):
            if len(form) > 1:
                self._report.value(
                    loc,
                    "E207",
                    f"list field `{name}` has {len(form)} item types, but must have one",
                    fix='write one type, such as [string]; quote a type that contains a comma: ["decimal(18, 2)"]',
                )
            return MessageField(name, "list", item=self._field(name, form[0], (*loc, 0)))
        if form[0].isupper():
            return MessageField(name, "message", form.endswith("?"), message=self._nested(form.rstrip("?"), loc))
        return _scalar_field(name, form, loc, self._report)

    def _check_source(self, loc: Loc, field: MessageField) -> None:
        if not is_standalone(self._report):
            check_source(self._spec, self._report, loc, field)
        elif field.root or "." in field.source:
            # A word such as `body` is a path too, so that adding the runtime cannot change what a field reads.
            keep_name = f"name the field `{field.source}`, and remove `from`"
            nest = "declare a nested message, or use your own Pydantic model; if your code sets it, remove `from`"
            self._report.value(
                loc,
                "E381",
                f"a standalone package cannot read the path `{field.source}`",
                "Pydantic finds a field by a single name, so this one would not get its value",
                nest if "." in field.source else keep_name,
            )

    def _nested(self, name: str, loc: Loc) -> Message | None:
        if name in self._in_progress:
            cycle = " -> ".join([*self._in_progress[self._in_progress.index(name) :], name])
            self._report.value(
                loc,
                "E380",
                f"message `{name}` contains itself: {cycle}",
                "generated message classes cannot be recursive",
                "use the type json for this field, or your own class for the message",
            )
        elif name in self._spec.messages:
            return self.message(name)
        elif not self._report.has("messages", name):
            fix = closest(name, (*FIELD_TYPE.words, *self._spec.messages)) or (
                "use a field type such as string or decimal; if it has fields of its own, add it under `messages`"
            )
            self._report.value(loc, "E207", f"`{name}` is neither a field type nor a message", fix=fix)
        return None


def _scalar_field(name: str, text: str, loc: Loc, report: Report) -> MessageField:
    kind, _, rest = text.rstrip(")?").partition("(")
    arguments = tuple(int(number) for number in re.findall("[0-9]+", rest))
    if arguments and (arguments[0] > _MAX_PRECISION or arguments[1] > arguments[0]):
        report.value(
            loc,
            "E327",
            f"type `{text}` of field `{name}` has an invalid precision or scale",
            f"in decimal(P, S), the precision P is at most {_MAX_PRECISION} and the scale S is at most P",
            "use values within these limits, such as decimal(18, 2)",
        )
    return MessageField(name, kind, text.endswith("?"), arguments, unit=rest if kind == "datetime" else "")


def check_source(spec: shape.Spec, report: Report, loc: Loc, field: MessageField) -> None:
    """Report a `from` that is malformed, or that reads something that the broker does not have."""
    in_body = f"for a body field named `{field.root}`, write its full path, such as `body.{field.source}`"
    if field.source and "" in field.source.split("."):
        report.value(loc, "E381", f"path `{field.source}` has an empty step", fix="separate names with single dots")
    elif field.source in ("header", "property"):
        fix = f"write `{field.source}.NAME`; {in_body}"
        report.value(loc, "E381", f"path `{field.source}` does not say which {field.source} to read", fix=fix)
    elif field.root == "key" and not report.is_invalid("broker") and not (spec.broker and spec.broker.kind == "kafka"):
        report.value(loc, "E381", f"path `{field.source}` reads the record key, which only Kafka has", fix=in_body)
    elif field.root in ("property", "whole_body"):
        check_path(spec, report, loc, field.source)


def check_import_path(report: Report, loc: Loc, path: str) -> None:
    """Report each Python keyword in a MODULE:NAME path."""
    for word in filter(keyword.iskeyword, re.split("[.:]", path)):
        what = f"`{path}` cannot be imported, because `{word}` is a Python keyword"
        report.value(loc, "E209", what, fix="rename the module or attribute")


def _check_message_names(spec: shape.Spec, report: Report) -> None:
    reserved = set(CLASSES)
    if "state" in required_columns(spec):
        reserved |= WORK_CLASSES
    if spec.dead_letters:
        reserved |= LETTER_CLASSES
    if spec.outbox:
        reserved |= OUTBOX_CLASSES
    if is_standalone(report):
        reserved |= STANDALONE_CLASSES
        reserved |= {f"{verb}_{identifier(name)}" for verb in ("claim", "consume") for name in spec.consumers}
        if spec.extra_columns:
            reserved.add("field")
    seen: dict[str, str] = {}
    for name in spec.messages:
        loc = ("messages", name)
        check_name_collision(report, loc, name, identifier(name), seen)
        if identifier(name) in reserved:
            report.key(
                loc,
                "E302",
                f"message name `{name}` is reserved",
                "its class would shadow a name that the generated package uses",
                f"rename it, for example to `{name}Message`",
            )


def _check_field_names(report: Report, loc: Loc, fields: dict[str, MessageField]) -> None:
    classes = {field.element.message.name for field in fields.values() if field.element.message}
    seen: dict[str, str] = {}
    for name, field in fields.items():
        if field.name in TYPES | classes:
            # The JSON has no class names, so renaming the class loses no value.
            rename_class = f"keep the field, and rename the message `{name}` everywhere, for example to `{name}Message`"
            rename_field = for_field_name(name, f"rename it, for example to `{name.lower()}_value`")
            report.key(
                (*loc, name),
                "E302",
                f"field name `{name}` is reserved",
                "it would shadow the type of the same name in the annotations of later fields",
                rename_field if field.name in TYPES else rename_class,
            )
        other = seen.setdefault(field.name, name)
        if other != name:
            report.key(
                (*loc, name),
                "E301",
                f"fields `{name}` and `{other}` both become `{field.name}` in Python",
                "an underscore is appended to Python keywords",
                for_field_name(name, "rename this one"),
            )


def check_name_collision(report: Report, loc: Loc, name: str, python_name: str, seen: dict[str, str]) -> None:
    """Report a message or consumer whose Python name is in `seen`, and add it there."""
    other = seen.setdefault(python_name.casefold(), name)
    if other != name:
        report.key(
            loc,
            "E301",
            f"`{name}` and `{other}` collide as the Python name `{python_name}`",
            "names must differ by more than case and separators; Windows and macOS file names ignore case",
            "rename one of them",
        )
