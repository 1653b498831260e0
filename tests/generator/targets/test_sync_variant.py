"""The sync variant of a template is derived from its async text, and from nothing else."""

import pytest
from jinja2 import Environment, TemplateSyntaxError

from inboxgen.targets.rendering.sync_variant import AsyncVariant, SyncVariant

TAG = "{% derive_sync %}"


def rendered(source, variant=SyncVariant, **context):
    return Environment(extensions=[variant]).from_string(source).render(context)


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("async def f(s: AsyncSession): await g()", "def f(s: Session): g()"),
        ("async with a: [x async for x in y]", "with a: [x for x in y]"),
        ("Callable[[A], Awaitable[list[Awaitable[B]]]]", "Callable[[A], list[B]]"),
        ('(await c.execute(f(")"))).first()', 'c.execute(f(")")).first()'),
        ("(await a() or b()).c, f(await a()).b, (await a(), 1)[0]", "(a() or b()).c, f(a()).b, (a(), 1)[0]"),
        ("await self.connection.run_sync(check, 1)", "check(self.connection, 1)"),
        ("AsyncGenerator[tuple[A, B], None]", "Generator[tuple[A, B], None, None]"),
        ("Guard(session.sync_session)", "Guard(session)"),
        ("asyncio.run(main(1)); await asyncio.sleep(1)", "main(1); time.sleep(1)"),
        ("awaited = no_await + MyAsyncSession  # async driver", "awaited = no_await + MyAsyncSession  # async driver"),
        (
            "from sqlalchemy.ext.asyncio import (\n    AsyncEngine,\n    AsyncSession,\n)",
            "from sqlalchemy import Engine\nfrom sqlalchemy.orm import Session",
        ),
    ],
)
def test_only_the_sync_variant_of_a_tagged_template_is_rewritten(source, expected):
    assert rendered(TAG + source) == expected
    assert rendered(TAG + source, AsyncVariant) == source
    assert rendered(source) == source


def test_expressions_are_never_rewritten():
    source = TAG + 'Awaitable[{{ name }}], await {{ name }}(await f()).x, "{{ "await" }} it"'
    assert rendered(source, name="AsyncEngine") == 'AsyncEngine, AsyncEngine(f()).x, "await it"'


@pytest.mark.parametrize("source", ["Awaitable[int{{ ']' }}", "from sqlalchemy.ext.asyncio import AsyncAttrs"])
def test_unconvertible_text_is_an_error(source):
    with pytest.raises(TemplateSyntaxError):
        rendered(TAG + source)
