"""The run that replaces an earlier release's output points to the upgrade notes."""

import re

import pytest

from inboxgen import __version__
from tests.support.alembic_projects import write
from tests.support.pages import section
from tests.support.printed import run_printed
from tests.support.releases import PREVIOUS, Tree, recorded
from tests.support.repositories import drop_checksum

SPEC = "inbox: {0}\ntable: {0}\ndialects: [sqlite]\nconsumers: [credit]\nmigrations: none\n"


def upgrades(answer):
    assert answer.code == 0, answer.output
    return re.findall(rf"warning: this is an upgrade from inboxgen (.*) to {re.escape(__version__)}\.", answer.output)


@pytest.mark.parametrize("command", [["regenerate"], ["new", "orders.yaml"]], ids=" ".join)
@pytest.mark.parametrize(("version", "named"), [("0.3", "0.3 or earlier"), (PREVIOUS, f"{PREVIOUS}.0")])
def test_only_the_first_run_warns_and_its_command_shows_the_steps(tmp_path, command, version, named):
    tree = Tree.copy_of(recorded(version, "caller"), tmp_path)
    answer = tree.inboxgen(*command)
    assert upgrades(answer) == [named]
    (warning,) = (line for line in answer.output.splitlines() if "this is an upgrade" in line)
    page = run_printed(warning, "inboxgen explain", cwd=tree.root)
    headings = re.findall("(?m)^## (.*)", page)
    assert headings == ["Steps", f"From {PREVIOUS}", "Stored data", "Go back to an earlier release"]
    assert upgrades(tree.inboxgen(*command)) == []
    assert upgrades(tree.new(f"{tree.spec}# An edit.\n")) == []


def test_a_dry_run_does_not_use_up_the_warning(tmp_path):
    tree = Tree.copy_of(recorded(PREVIOUS, "caller"), tmp_path)
    assert upgrades(tree.new(tree.spec, "--dry-run")) == upgrades(tree.new(tree.spec)) == [f"{PREVIOUS}.0"]


def test_several_specs_get_one_warning_for_the_oldest_release(tmp_path):
    tree = Tree(tmp_path)
    versions = {"billing": "0.10.0", "orders": "0.9.0", "refunds": __version__}
    write(tmp_path, {f"{name}.yaml": SPEC.format(name) for name in versions})
    assert upgrades(tree.inboxgen("regenerate", *(f"{name}.yaml" for name in versions))) == []
    for name, version in versions.items():
        lock = drop_checksum(tmp_path / f"{name}.lock")
        text = re.sub("(?m)^generator .*", f"generator {'f' * 64}", lock.read_text())
        lock.write_text(re.sub("(?m)^version .*", f"version {version}", text))
    assert upgrades(tree.inboxgen("regenerate")) == ["0.9.0"]
    assert upgrades(tree.inboxgen("regenerate")) == []


SNAPSHOT = "no longer start a new snapshot"


@pytest.mark.parametrize(
    ("version", "folder", "command"),
    [
        ("0.24", "standalone_caller", "regenerate"),
        ("0.24", "shop_worker", "new orders.yaml"),
        ("0.23", "standalone_managed", "regenerate"),
        ("0.3", "caller", "regenerate"),
    ],
)
def test_only_the_first_run_warns_of_mysqls_snapshot(tmp_path, version, folder, command):
    tree = Tree.copy_of(recorded(version, folder), tmp_path)
    output = tree.inboxgen(*command.split()).output
    assert output.count(SNAPSHOT) == output.count('isolation_level="READ COMMITTED"') == 1
    assert "error 1665" in run_printed(output[output.index(SNAPSHOT) :], "inboxgen explain", cwd=tree.root)
    assert SNAPSHOT not in tree.inboxgen(*command.split()).output
    assert SNAPSHOT not in tree.new(f"{tree.spec}# An edit.\n").output


def test_the_warning_of_the_snapshot_has_the_words_of_its_upgrade_step(tmp_path):
    def words(text):
        return " ".join(re.findall(r"\w+", text.lower()))

    output = Tree.copy_of(recorded("0.24", "standalone_caller"), tmp_path).inboxgen("regenerate").output
    (warning,) = re.findall(r"(?s)warning: (on MySQL and MariaDB.*? 1020\.)", output)
    assert words(warning) in words(section("../CHANGELOG.md", "MySQL and MariaDB keep the request's snapshot"))


def test_other_databases_get_no_warning_of_the_snapshot(tmp_path):
    answer = Tree.copy_of(recorded("0.24", "standalone_sql_files"), tmp_path).inboxgen("regenerate")
    assert (upgrades(answer), SNAPSHOT in answer.output) == (["0.24.0"], False)


@pytest.mark.parametrize(("preset", "warns"), [("svix", True), ("standard-webhooks", True), ("github", False)])
def test_an_earlier_verify_module_gets_a_warning_whose_advice_replaces_it(tmp_path, preset, warns):
    tree = Tree(tmp_path)
    consumers = 'consumers: {credit: {handles: {"*": Event}}}\nmessages: {Event: "builtins:dict"}\n'
    spec = SPEC.format("orders").replace("consumers: [credit]\n", consumers)
    write(
        tmp_path,
        {"orders.yaml": f"{spec}runtime: copy\nproducer: {preset}\nbroker: {{kind: webhook, client: fastapi}}\n"},
    )
    assert upgrades(tree.inboxgen("new", "orders.yaml")) == []
    verify = tmp_path / "orders_inbox/verify.py"
    verify.write_text("# An earlier release wrote this.\n")
    lock = drop_checksum(tmp_path / "orders.lock")
    text = re.sub("(?m)^generator .*", f"generator {'f' * 64}", lock.read_text())
    lock.write_text(re.sub("(?m)^version .*", "version 0.24.0", text))

    output = tree.inboxgen("regenerate").output
    assert ("the verify.py of orders_inbox accepts a public key" in output) == warns
    if warns:
        verify.unlink()
        assert "public key" not in run_printed(
            output[output.index("Delete that") :], "inboxgen regenerate", cwd=tmp_path
        )
        assert "whpk_" in verify.read_text()
