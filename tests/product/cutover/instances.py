"""An instance of the old release, and one that runs the guide's code. Both return whether to acknowledge an event."""

import re
from functools import cache

from tests.product.cutover import old_code
from tests.support.generated import generated
from tests.support.pages import blocks, whole_section

EXAMPLES = blocks(whole_section("adoption.md", "Cut over to a new table"))
ADOPT, SPEC, GENERATE, RECIPE = (block.text for block in EXAMPLES)


def package():
    return generated(re.sub(r"package: .*\n", "", SPEC).replace("[sqlite]", "[postgresql, mysql, sqlite]"))


def old_instance(session, event):
    return old_code.handle_event(session, event, defer=lambda send: send()) != "failed"


@cache
def new_instance(*edits):
    """Return the guide's `receive`, after replacing each pair's first text with its second."""
    source = RECIPE.replace("from shop.db import SessionLocal", "from sqlalchemy.orm import Session as SessionLocal")
    for old, new in (("shop.events", old_code.__name__), ("shop.orders_inbox", package().__name__), *edits):
        assert old in source, old
        source = source.replace(old, new)
    namespace = {}
    exec(source, namespace)
    return namespace["receive"]
