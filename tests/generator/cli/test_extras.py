"""`extras` chooses the optional parts of a standalone package, and affects nothing else."""

import re
from itertools import combinations

import pytest

from inboxgen.cli import run
from inboxgen.model.extras import Extra, extras_of
from tests.generator.spec.specs import findings, load_text
from tests.runtime.claims.standalone.specs import UNRESERVED
from tests.support.generated import generated, package_sources
from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
STANDALONE = SPEC + "runtime: none\n"
CALLER = "transaction: caller\n"
COMBINATIONS = [", ".join(chosen) for size in range(4) for chosen in combinations(Extra, size)]
ALL_EXTRAS = f"extras: [{COMBINATIONS[-1]}]\n"
ROUTE = """
from orders_inbox import MessageKey, claim_credit

def early_commit(session, event_id):
    if claim_credit(session, MessageKey(message_id=event_id)):
        session.commit()
        session.add(object())
    session.commit()
"""
ROUTE_WITH_ROLLBACK = """
from sqlalchemy.exc import IntegrityError
from orders_inbox import claim_credit

def ensure_customer(session, name):
    try:
        session.add(Customer(name=name))
        session.flush()
    except IntegrityError:
        session.rollback()

def receive(session, key, name):
    if claim_credit(session, key):
        ensure_customer(session, name)
        session.add(Payment(customer=name))
    session.commit()
"""


def uncomment_extras(spec):
    uncommented, count = re.subn(r"(?m)^# (?=extras:)", "", spec)
    assert count == 1
    return uncommented


@pytest.mark.combine("extras", "mode")
@pytest.mark.parametrize("mode", ["", CALLER], ids=["managed", "caller"])
@pytest.mark.parametrize("extras", COMBINATIONS)
def test_package_has_only_the_listed_parts(extras, mode):
    spec = f"{STANDALONE}{mode}extras: [{extras}]\n"
    sources = package_sources(spec)
    has_services = "service_session" in extras
    assert ("service_session" in generated(spec).__all__) is has_services
    assert ("_core/services/sessions_sync.py" in sources) is has_services
    assert any("scope" in path for path in sources) is ("scoped_session" in extras and (has_services or not mode))
    assert ("testing.py" in sources) is ("simulate_commits" in extras and not mode)
    assert "classifier.py" in sources
    assert re.findall(r"\b0\.\d+\b", "".join(sources.values())) == []  # Its owner never had those releases.


@pytest.mark.parametrize("runtime", ["copy", "library"])
def test_other_runtimes_ignore_the_key(tmp_path, runtime):
    spec = f"{SPEC}runtime: {runtime}\n"
    assert load_text(tmp_path, spec + "extras: []\n") == load_text(tmp_path, spec)


@pytest.mark.parametrize(
    "extras", ["[scoped_sessions]", "[service_session, service_session]", "service_session, scoped_session"]
)
def test_a_mistake_is_reported_once(tmp_path, extras):
    assert len(findings(tmp_path, f"{STANDALONE}extras: {extras}\n")) == 1


def test_changing_the_key_changes_only_the_package(tmp_path):
    full, lean = Tree(tmp_path / "full"), Tree(tmp_path / "lean")
    for tree in (full, lean):
        tree.root.mkdir()
    full.generate("--init-alembic", spec=STANDALONE + ALL_EXTRAS)
    lean.generate("--init-alembic", spec=STANDALONE)
    before = full.files()
    assert "extras" not in full.generate(spec=STANDALONE + "extras: []\n")
    assert full.files().keys() == lean.files().keys()
    assert "orders_inbox/_core/services/sessions_sync.py" in before.keys() - full.files().keys()
    full.generate(spec=STANDALONE + ALL_EXTRAS)
    assert full.files() == before


@pytest.mark.parametrize("extras", ["scoped_session", "service_session"])
def test_steps_and_lint_say_how_to_get_service_session(tmp_path, extras):
    tree = Tree(tmp_path)
    steps = tree.generate("--init-alembic", spec=f"{STANDALONE}{CALLER}extras: [{extras}]\n")
    (tmp_path / "route.py").write_text(ROUTE)
    warning = tree.inboxgen("lint", "orders.yaml", "route.py").output
    assert "W116" in warning
    expected = [] if extras == "service_session" else ["extras: [service_session, scoped_session]"]
    assert re.findall(r"extras: \[.*?\]", warning) == expected
    # The printed recipe calls only what the package has. The guide gives the `extras` line.
    assert ("service_session(" in steps) == (extras == "service_session")
    assert ("inboxgen explain docs/existing-code.md#code-that-commits" in steps) == (extras != "service_session")


@pytest.mark.parametrize(
    ("extras", "expected"),
    [
        ("", ["[service_session]"]),
        ("simulate_commits, scoped_session", ["[service_session, scoped_session, simulate_commits]"]),
        ("service_session", []),
    ],
)
def test_hint_for_a_rollback_keeps_the_present_extras(tmp_path, extras, expected):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=f"{STANDALONE}{CALLER}extras: [{extras}]\n")
    (tmp_path / "route.py").write_text(ROUTE_WITH_ROLLBACK)
    warning = tree.inboxgen("lint", "orders.yaml", "route.py").output
    assert "W117" in warning
    assert re.findall(r"write `extras: (.*?)` in the spec", warning) == expected


def test_init_offers_an_extra(tmp_path):
    tree = Tree(tmp_path)
    assert tree.inboxgen("init", "orders.yaml", "--standalone").code == 0
    assert extras_of(tree.inbox()) == []
    assert extras_of(load_text(tmp_path, uncomment_extras(tree.spec))) == [Extra.SERVICE_SESSION]


def test_adopt_lists_the_extras_for_old_code_that_commits(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "hooks.sql").write_text("CREATE TABLE hooks (event_id varchar(100) NOT NULL UNIQUE)")
    assert run(["adopt", "hooks.sql", "--dialect", "postgresql", "--standalone"]) == 0
    spec = capsys.readouterr().out
    assert extras_of(load_text(tmp_path, spec)) == [Extra.SERVICE_SESSION, Extra.SCOPED_SESSION]
    assert "service_session" in generated(spec).__all__


@pytest.mark.parametrize("api", ["sync", "async"])
def test_names_stay_reserved_without_extras(tmp_path, api):
    """Otherwise, adding an extra could force the user to rename a message."""
    spec = f"{STANDALONE}api: {api}\n"
    names = {name for name in vars(generated(spec)) if not name.startswith("_")} - set(UNRESERVED)
    for name in names | {"scoped_session", "async_scoped_session"}:
        found = findings(tmp_path, f"{spec}extras: []\nmessages: {{{name}: {{amount: int}}}}\n")
        assert "E302" in [finding.code for finding in found], name


@pytest.mark.parametrize("api", ["sync", "async"])
def test_a_claim_runs_the_same_code_without_extras(api):
    """The tests of `claim_*` use `extras: []`, and therefore apply to a package with extras too."""
    spec = STANDALONE.replace("[sqlite]", "[postgresql, mssql, sqlite, mysql, mariadb]") + f"{CALLER}api: {api}\n"
    full, lean = package_sources(spec), package_sources(spec + "extras: []\n")
    assert {path for path in lean if lean[path] != full[path]} == {"__init__.py", "_inbox.py"}
    # The difference is the advice in an error.
    assert re.sub(r"(?s)    lacks=\{.*?\},\n", "", lean["_inbox.py"]) == full["_inbox.py"]
