"""`new` and `regenerate` list the public names that an edit of the spec removes."""

import re

import pytest

from inboxgen.cli.notes.removed_names import PUBLIC_NAMES
from tests.support.pages import DOCS, ROOT
from tests.support.releases import Tree

BASE = "inbox: orders\ndialects: [sqlite]\nmigrations: none\n"
NONE = "runtime: none\n"
CALLER = "transaction: caller\n"
CREDIT = "consumers: [credit]\n"
SERVICE_SESSION = "these names in orders_inbox: service_session"
SIMULATE_COMMITS = "these names in orders_inbox.testing: simulate_commits"


def losses(output):
    return re.findall("^  - (.*)", output.partition("what the package loses:\n")[2], re.MULTILINE)


@pytest.mark.parametrize(
    ("mode", "expected"),
    [
        (
            "",
            {
                "scoped_session, simulate_commits": [SERVICE_SESSION],
                "service_session, scoped_session": [SIMULATE_COMMITS],
                "service_session, simulate_commits": ["support for a scoped_session in consume_* and service_session"],
            },
        ),
        (
            CALLER,
            {
                "": [SERVICE_SESSION],
                "service_session": ["support for a scoped_session in service_session"],
                "service_session, scoped_session": [],
            },
        ),
    ],
    ids=["managed", "caller"],
)
def test_each_removed_extra_is_listed(tmp_path, mode, expected):
    tree = Tree(tmp_path)
    spec = BASE + CREDIT + NONE + mode
    tree.generate(spec=f"{spec}extras: [service_session, scoped_session, simulate_commits]\n")
    assert {kept: losses(tree.generate("--dry-run", spec=f"{spec}extras: [{kept}]\n")) for kept in expected} == expected


@pytest.mark.parametrize(
    ("settings", "names"),
    [
        (NONE, "consume_email"),
        (NONE + CALLER, "claim_email"),
        ("", "consume_email"),
        ("runtime: library\n" + CALLER, "claim_email, deduplicate_email"),
    ],
)
def test_renamed_or_removed_consumer_is_listed_once(tmp_path, settings, names):
    tree = Tree(tmp_path)
    spec = BASE + settings
    expected = [f"these names in orders_inbox: {names}"]
    tree.generate(spec=spec + "consumers: [credit, email]\n")
    assert losses(tree.generate("--dry-run", spec=spec + CREDIT)) == expected

    for handler in tmp_path.glob("orders_inbox/handlers/email.py"):
        handler.rename(handler.with_stem("notify"))
    (tmp_path / "orders.yaml").write_text(spec + "consumers: {credit: {}, notify: {stored_as: email}}\n")
    assert losses(tree.inboxgen("regenerate").output) == expected
    assert tree.generate() == "orders.yaml: up to date\n"


def test_amending_lists_the_public_names_of_submodules(tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=BASE + CREDIT + "broker: {kind: celery, client: celery}\ndead_letters: true\n")
    listed = losses(tree.generate("--amend", spec=BASE + CREDIT))
    assert "these names in orders_inbox.transport: add_tasks" in listed
    assert "DeadLetter" in " ".join(listed)


def test_moving_the_package_and_adding_the_runtime_lose_nothing(tmp_path):
    tree = Tree(tmp_path)
    spec = BASE.replace("sqlite", "mysql, mssql") + CREDIT + CALLER
    tree.generate(spec=spec + NONE)
    assert "loses" not in tree.generate(spec=spec + "package: lib/orders_inbox\n")


def test_the_manual_or_a_user_owned_file_shows_each_public_name():
    sources = [*DOCS.rglob("*.md"), *ROOT.glob("templates/package/verify/*.j2")]
    shown = {word for source in sources for word in re.findall(r"\w+", source.read_text(encoding="utf-8"))}
    assert set().union(*PUBLIC_NAMES.values()) - shown == set()


def test_message_that_becomes_an_own_class_is_not_lost(tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=BASE + CREDIT + "runtime: copy\nmessages: {Paid: {amount: int}}\n")
    assert losses(tree.generate(spec=BASE + CREDIT + "messages: {Paid: shop:Paid}\n")) == []
