"""Each mistake in docs/reference/guards.md has its documented result in both packages, unless "Fewer guards" lists it.

The cases use `consume_*` and the sync API. tests/runtime/claims/hold has those of `claim_*`.
"""

import re
from dataclasses import replace

import pytest
from sqlalchemy import NullPool, create_engine

from tests.runtime.claims.standalone.managed.conftest import standalone
from tests.runtime.claims.standalone.managed.mistakes import MISTAKES
from tests.support.generated import generated
from tests.support.pages import read_page, whole_section

ITEM = r"^ *(?:- |\| )"  # the start of a list item or a table row

# Each other section of guards.md than "What the guards reject", with its number of list items and table rows.
OTHER_SECTIONS = {
    "The hold": 14,  # tests/runtime/claims/hold/test_late_statements.py has the cases for late statements.
    "Commits in another session": 3,
    "Commits that bypass SQLAlchemy": 4,
    "Statements after the transaction has ended": 0,
    "An error while rows are fetched": 0,
    "A failed commit or rollback": 0,
    "A canceled wait for a standby": 2,
    "A transaction left open in a scoped session": 0,
    "Exceptions raised by signals": 0,
    "Your own listeners": 0,
}
SECTIONS_WITHOUT_A_CASE = {
    "What the guards cannot prevent": 0,  # only a heading
    "Concurrent updates": 0,  # Neither package has a guard.
    "Cleanup after an error": 4,  # tests/runtime/claims/hold/test_cleanup.py runs both packages.
    "Event listeners": 8,  # This describes no mistake.
    "Unread replies on pg8000": 0,  # test_each_package_recovers_pg8000 runs both packages, in separate processes.
}
# This needs a failover, and is not a mistake in guards.md.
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


DESCRIBED = {mistake.described for mistake in MISTAKES}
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


def test_each_rejected_mistake_has_a_case():
    assert unquoted(passages(whole_section("reference/guards.md", "What the guards reject")), DESCRIBED) == []


def test_each_other_section_has_a_case():
    """If a number has changed, add a case for each new mistake before you update it."""
    page = read_page("reference/guards.md")
    _, *pieces = re.split(
        r"^#+ (.+)\n", page.replace(whole_section("reference/guards.md", "What the guards reject"), ""), flags=re.M
    )
    sections = dict(zip(pieces[::2], pieces[1::2], strict=True))
    del sections["Guards and their limits"]
    sizes = {heading: len(re.findall(ITEM, text, re.MULTILINE)) for heading, text in sections.items()}
    assert sizes == OTHER_SECTIONS | SECTIONS_WITHOUT_A_CASE
    assert unquoted([sections[heading] for heading in OTHER_SECTIONS], DESCRIBED) == []


def test_each_entry_under_fewer_guards_has_a_case():
    _introduction, _, entries = whole_section("reference/standalone.md", "Fewer guards").partition("\n\n###")
    assert unquoted(passages(f"###{entries}"), {*LISTED, *ENTRIES_WITHOUT_A_CASE}) == []


def test_the_pages_have_the_quoted_passages():
    assert absent(DESCRIBED, read_page("reference/guards.md")) == set()
    assert absent({*LISTED, *ENTRIES_WITHOUT_A_CASE}, whole_section("reference/standalone.md", "Fewer guards")) == set()
