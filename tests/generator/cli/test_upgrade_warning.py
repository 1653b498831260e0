"""The run that replaces an earlier release's output points to the upgrade notes."""

import re

import pytest

from inboxgen import __version__
from tests.support.alembic_projects import write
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
    assert re.findall("(?m)^## (.*)", page) == ["Steps", f"From {PREVIOUS}", "From earlier releases"]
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
