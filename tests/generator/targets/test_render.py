"""Rendering, and the filters that turn values into Python literals."""

import ast
from dataclasses import dataclass, replace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from jinja2 import DictLoader, UndefinedError

from inboxgen.model import Api
from inboxgen.targets.rendering.render import _environment, python_block, python_docstring, python_literal, render
from tests.support.alembic_projects import make_inbox

TEXTS = st.text(st.characters(codec="utf-8")) | st.text("\"'\\\n ab")


@given(st.recursive(TEXTS | st.binary() | st.integers() | st.booleans() | st.none(), lambda inner: st.lists(inner)))
def test_literal_round_trips(value: object) -> None:
    assert ast.literal_eval(python_literal(value)) == value


@pytest.mark.parametrize("value", [(), ("a",), ("a", 1, ("b",))])
def test_tuple_round_trips(value: tuple[object, ...]) -> None:
    assert ast.literal_eval(python_literal(value)) == value


@given(TEXTS)
@example('\n"""')
@example('\n""""\\"')
def test_block_round_trips(text: str) -> None:
    assert ast.literal_eval(python_block(text)) == text


@given(TEXTS)
def test_text_cannot_escape_a_docstring(text: str) -> None:
    module = ast.parse(f'"""x\n{python_docstring(text)}\n"""')
    assert ast.get_docstring(module, clean=False) is not None
    assert len(module.body) == 1


def test_block_keeps_line_breaks() -> None:
    assert python_block('CREATE TABLE "Größe" (\n    a\n)') == '"""CREATE TABLE "Größe" (\n    a\n)"""'
    assert python_block("a\u202e\nb") == '"a\\u202e\\nb"'


def test_unsupported_type_is_an_error() -> None:
    with pytest.raises(TypeError):
        python_literal(object())


def test_undefined_name_is_an_error() -> None:
    with pytest.raises(UndefinedError):
        render("revision/module.py.j2", inbox=make_inbox())


@dataclass(frozen=True, slots=True)
class Context:
    name: str

    @property
    def function(self):
        return f"consume_{self.name}"


def test_one_template_and_a_dataclass_give_both_variants(monkeypatch):
    source = (
        "{% derive_sync %}\n"
        "from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession\n"
        "async def {{ function }}(session: AsyncSession): await {{ name }}(session)\n"
    )
    expected = {
        Api.SYNC: "from sqlalchemy.orm import Session\n\n\ndef consume_anext(session: Session):\n    anext(session)\n",
        Api.ASYNC: (
            "from sqlalchemy.ext.asyncio import AsyncSession\n\n\n"
            "async def consume_anext(session: AsyncSession):\n    await anext(session)\n"
        ),
    }
    for api, text in expected.items():
        monkeypatch.setattr(_environment(api), "loader", DictLoader({"both.py.j2": source}))
        assert render("both.py.j2", Context("anext"), inbox=replace(make_inbox(), api=api)) == text
