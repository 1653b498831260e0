"""What a spec accepts at each path, read from the models in `shape`."""

from dataclasses import dataclass, field
from functools import cache, cached_property
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from pydantic import TypeAdapter, ValidationError
from pydantic.fields import FieldInfo

from inboxgen.spec import shape
from inboxgen.spec.formats import FORMATS, Format
from inboxgen.spec.report import Loc


@dataclass
class Slot:
    """The forms that one value can take.

    Attributes:
        path: The value's path, with `*` for a name that the user chooses. A list's items have the list's path.
        keys: The slot of each of our own keys, if the value can be a section.
        entries: The slot of every entry, if the value can be a mapping whose names the user chooses.
        items: The slot of every item, if the value can be a list.
        takes_text: Whether the value can be a string. `choices` or `format` can restrict that string.
    """

    path: tuple[str, ...]
    annotation: Any
    keys: dict[str, Slot] = field(default_factory=dict)
    entries: Slot | None = None
    items: Slot | None = None
    takes_text: bool = False
    choices: tuple[str, ...] = ()
    format: Format | None = None

    def child(self, step: str | int) -> Slot | None:
        """Return the slot of a list index or a mapping key, if there is one."""
        return self.items if isinstance(step, int) else self.keys.get(step, self.entries)

    def accepts(self, value: object) -> bool:
        """Return whether `value` has a valid form. The semantic rules can still reject it."""
        try:
            self._adapter.validate_python(value, strict=True)
        except ValidationError:
            return False
        return value is not None

    @cached_property
    def _adapter(self) -> TypeAdapter[Any]:
        return TypeAdapter(self.annotation)


@cache
def top_level() -> Slot:
    """Return the slot of the whole spec."""
    return _slot((), shape.Spec)


def slot_at(loc: Loc) -> Slot:
    """Return the slot at a path that exists in the spec format."""
    slot = top_level()
    for step in loc:
        child = slot.child(step)
        assert child, loc
        slot = child
    return slot


def _slot(path: tuple[str, ...], annotation: Any) -> Slot:
    slot = Slot(path, annotation)
    _add_forms(slot, annotation)
    return slot


def _add_forms(slot: Slot, annotation: Any) -> None:
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin in (Annotated, Union, UnionType):
        for argument in arguments:
            _add_forms(slot, argument)
    elif origin is list:
        slot.items = _slot(slot.path, arguments[0])
    elif origin is dict:
        slot.entries = _slot((*slot.path, "*"), arguments[1])
    elif annotation is str:
        slot.takes_text = True
    elif isinstance(annotation, shape.Choice):
        slot.choices = annotation.words
    elif isinstance(annotation, FieldInfo):
        for constraint in annotation.metadata:
            _add_forms(slot, constraint)
    elif pattern := getattr(annotation, "pattern", None):
        slot.format = FORMATS[pattern]
    elif isinstance(annotation, type) and issubclass(annotation, shape.Section):
        for name, info in annotation.model_fields.items():
            key = info.alias or name
            slot.keys[key] = _slot((*slot.path, key), info.rebuild_annotation())
