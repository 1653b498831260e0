"""Each mistake has the same result in both packages, unless "Fewer guards" in `explain standalone` lists it.

The cases use `consume_*` and the sync API. tests/runtime/claims/hold has those of `claim_*`.
"""

import re
from dataclasses import replace

import pytest
from sqlalchemy import NullPool, create_engine

from tests.runtime.claims.standalone.managed.conftest import standalone
from tests.runtime.claims.standalone.managed.mistakes import MISTAKES
from tests.support.generated import generated
from tests.support.pages import whole_section

ITEM = r"^ *(?:- |\| )"  # the start of a list item or a table row

FEWER_GUARDS = whole_section("../inboxgen/diagnostics/explanations/standalone.md", "Fewer guards")
# This needs a failover, and is not a mistake in the application.
ENTRIES_WITHOUT_A_CASE = ("Staying on a read-only server after a failover",)


def one_line(text):
    return " ".join(text.split())


def passages(text):
    """Return the list items, table rows and paragraphs, without the headings and the lines that introduce a list."""
    pieces = map(one_line, re.split(rf"\n\n|{ITEM}", text, flags=re.MULTILINE))
    return [piece for piece in pieces if piece and not piece.startswith("#") and not piece.endswith(":")]


def unquoted(texts, quotations):
    return [text for text in texts if not any(quotation in one_line(text) for quotation in quotations)]


def absent(quotations, text):
    return {quotation for quotation in quotations if quotation not in one_line(text)}


LISTED = {mistake.listed for mistake in MISTAKES if mistake.listed}


@pytest.mark.filterwarnings("ignore:.*transaction already deassociated:sqlalchemy.exc.SAWarning")
@pytest.mark.parametrize("mistake", MISTAKES, ids=lambda mistake: f"{mistake.on}-{mistake.name}")
def test_a_mistake_has_its_documented_result(mistake, full_counter_on, full_isolated_on):
    def deliver(package):
        counter = (full_isolated_on if mistake.alters_database else full_counter_on)(mistake.on, package)
        # A mistake can leave a setting on its connection, or a listener on its engine.
        return mistake.deliver(replace(counter, engine=create_engine(counter.engine.url, poolclass=NullPool)))

    assert deliver(generated()) == mistake.result
    result = deliver(standalone(mistake.on))
    if mistake.listed and not mistake.standalone_result:
        # What follows a missed mistake depends on the database, but no guard reports it.
        assert result.status != "AtomicityError", f'"Fewer guards" lists "{mistake.listed}"'
    else:
        assert result == (mistake.standalone_result or mistake.result)


def test_each_entry_under_fewer_guards_has_a_case():
    _introduction, _, entries = FEWER_GUARDS.partition("\n\n###")
    assert unquoted(passages(f"###{entries}"), {*LISTED, *ENTRIES_WITHOUT_A_CASE}) == []


def test_the_explanation_has_the_quoted_passages():
    assert absent({*LISTED, *ENTRIES_WITHOUT_A_CASE}, FEWER_GUARDS) == set()
