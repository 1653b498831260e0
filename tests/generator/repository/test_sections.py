"""Several sections of alembic.ini share one env.py, and each has its own history."""

import subprocess
import sys

import pytest

from tests.generator.repository.applications import SPEC
from tests.generator.repository.conditions import follow
from tests.generator.repository.sections import application, section
from tests.support.alembic_projects import alembic, write
from tests.support.printed import step_before
from tests.support.warm_start import warm


@pytest.mark.parametrize(
    ("first", "setting", "code"),
    [
        ("accounts", "", "R515"),
        ("alembic", "", "R515"),
        ("accounts", "migrations: {alembic: db}\n", "R515"),
        ("accounts", "migrations: {section: typo}\n", "R501"),
    ],
)
def test_sections_are_listed_instead_of_chosen(tmp_path, first, setting, code):
    answer = application(tmp_path, section(first, "accounts") + section("billing")).new(SPEC + setting)
    assert answer.code == 3
    assert f"[{code}]" in answer.output
    assert f"{first}, billing" in answer.output
    assert not (tmp_path / "orders.lock").exists()


@pytest.mark.parametrize("location", ["", "alembic: db, ", "alembic: alembic.ini, "])
def test_spec_names_the_section(tmp_path, location):
    tree = application(tmp_path, section("accounts") + section("billing"))
    output = tree.generate(spec=f"{SPEC}migrations: {{{location}section: billing}}\n")
    assert "alembic -n billing upgrade head" in output
    assert 'if context.config.config_ini_section == "billing" else' in output
    (revision,) = tmp_path.rglob("*_create_inbox.py")
    assert revision.parent.name == "billing"


def test_configure_leaves_other_histories_alone(tmp_path):
    tree = application(tmp_path, section("accounts") + section("billing") + section("staging", "billing"))
    tree.generate("--configure", spec=SPEC + "migrations: {section: billing}\n")
    assert tree.inboxgen("check").code == 0
    script = (
        "from alembic.config import main\n"
        "for name in ('accounts', 'billing', 'staging'):\n"
        "    main(['-n', name, 'upgrade', 'head'])\n"
        "    main(['-n', name, 'check'])\n"
    )
    result = subprocess.run(
        [sys.executable, "-c", script], cwd=tmp_path, env=warm(), capture_output=True, text=True, check=False
    )
    assert result.stdout.count("No new upgrade operations") == 3, result.stdout + result.stderr


def test_sections_with_one_history_need_no_choice(tmp_path):
    unrelated = "[loggers]\n[plugin]\nscript_location = %(set_in_code)s\n"
    output = application(tmp_path, section("alembic", "billing") + section("staging", "billing") + unrelated).generate(
        spec=SPEC
    )
    assert "config_ini_section" not in output


def test_generated_tree_keeps_its_section(tmp_path):
    tree = application(tmp_path, section("billing"))
    tree.generate(spec=SPEC)
    lock = tree.lock
    application(tmp_path, section("accounts") + section("billing"))
    tree.generate()
    assert tree.lock == lock
    tree.generate(spec=SPEC + "migrations: {section: billing}\n")
    assert tree.lock.head == lock.head


@pytest.mark.parametrize("is_renamed", [False, True])
def test_changing_the_section_is_explained(tmp_path, is_renamed):
    tree = application(tmp_path, section("accounts") + section("billing"))
    tree.generate("--configure", spec=SPEC + "migrations: {section: billing}\n")
    (revision,) = tmp_path.rglob("*_create_inbox.py")
    if is_renamed:
        revision = revision.rename(revision.with_name("second.py"))
    answer = tree.new(SPEC + "migrations: {section: accounts}\n")
    assert answer.code == 3
    assert "[R518]: the spec now selects the history in db/accounts" in answer.output

    write(tmp_path, {"db/accounts/second.py": revision.read_text().replace('"billing"', '"accounts"')})
    revision.unlink()
    output = tree.generate("--accept", "db/accounts/second.py")
    assert "autogenerate would drop" in alembic(tmp_path, "-n accounts upgrade head", "-n accounts check").stdout

    follow(tree, output)
    assert "warning" not in tree.generate()
    checked = alembic(tmp_path, "-n accounts check", "-n billing upgrade head", "-n billing check")
    assert checked.status == 0, checked.stdout + checked.stderr


def test_printed_commands_select_the_section(tmp_path):
    tree = application(tmp_path, section("accounts") + section("billing"))
    tree.generate(spec=SPEC + "dead_letters: {max_failures: 5}\nmigrations: {section: billing}\n")
    assert f"`alembic -n billing downgrade {step_before(tree.lock.head)}`" in tree.generate("--amend")
    for path in ("tests/test_orders_inbox.py", "orders_inbox/operations/probe.py"):
        assert "alembic -n billing upgrade head" in (tmp_path / path).read_text()
    write(
        tmp_path, {f"db/billing/{name}.py": f"revision = '{name}'\ndown_revision = '{tree.lock.head}'" for name in "ab"}
    )
    assert "alembic -n billing merge a b" in tree.new(f"{tree.spec}\n").output
