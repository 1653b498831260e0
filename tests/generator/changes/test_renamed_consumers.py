"""The fixes of R603 and R604 are accepted in one round, and keep the handler and the stored name."""

import re

import pytest

from tests.support.printed import run_printed
from tests.support.repositories import Repository

HEAD = "inbox: orders\nruntime: none\ndialects: [sqlite]\n"
LISTED = "consumers:\n  - credit\n  - email\n"
WITH_OPTIONS = "messages: {Paid: {}}\nconsumers:\n  credit: {handles: Paid}\n  email:\n    handles: Paid\n"
OWN_CODE = "# Written by the user.\n"


@pytest.fixture
def repository(tmp_path):
    made = Repository(tmp_path / "my shop")
    made.root.mkdir()
    return made


def generate(repository, settings):
    made = repository.new(HEAD + settings, "--init-alembic")
    assert made.code == 0, made.output


def consumers_line(output):
    return re.search(r"`(consumers: .+?)`", output)[1]


def stored_names(repository):
    return {consumer.name: consumer.stored_name for consumer in repository.inbox().consumers}


@pytest.mark.parametrize("handler", ["{}.py", "{}/__init__.py"], ids=["module", "package"])
def test_a_listed_consumer_is_renamed_in_one_round(repository, handler):
    generate(repository, LISTED)
    handlers = repository.root / "orders_inbox/handlers"
    code = (handlers / "email.py").read_text() + OWN_CODE
    (handlers / "email.py").unlink()
    (handlers / handler.format("email")).parent.mkdir(exist_ok=True)
    (handlers / handler.format("email")).write_text(code)
    rejected = repository.new_from_parent(HEAD + LISTED.replace("email", "notify"))
    assert "R603" in rejected.output
    assert "--amend" not in rejected.output
    run_printed(rejected.output, "mkdir", cwd=repository.root.parent)
    made = repository.new(HEAD + consumers_line(rejected.output))
    assert made.code == 0, made.output
    assert stored_names(repository) == {"credit": "credit", "notify": "email"}
    assert (handlers / handler.format("notify")).read_text() == code


def test_a_rename_keeps_the_options_of_the_consumers(repository):
    generate(repository, WITH_OPTIONS)
    renamed = HEAD + WITH_OPTIONS.replace("email", "notify")
    rejected = repository.new(renamed)
    option = re.search(r"set `(.+?)` on notify", rejected.output)[1]
    run_printed(rejected.output, "mkdir", cwd=repository.root)
    made = repository.new(f"{renamed}    {option}\n")
    assert made.code == 0, made.output
    assert stored_names(repository) == {"credit": "credit", "notify": "email"}


@pytest.mark.parametrize("transaction", ["managed", "caller"])
def test_no_move_is_printed_without_a_handler_at_the_old_path(repository, transaction):
    setting = f"transaction: {transaction}\n"
    generate(repository, setting + LISTED)
    for handler in repository.root.glob("orders_inbox/handlers/email.py"):
        handler.rename(handler.with_name("notify.py"))
    rejected = repository.new(HEAD + setting + LISTED.replace("email", "notify"))
    assert "handler" not in rejected.output
    assert repository.new(HEAD + setting + consumers_line(rejected.output)).code == 0


def test_several_renames_are_not_paired_by_guessing(repository):
    generate(repository, LISTED)
    rejected = repository.new(HEAD + "consumers: [balance, notify]\n")
    assert "`NAME: {stored_as: OLD}`, where OLD is credit or email" in rejected.output
    assert "mkdir" not in rejected.output


def test_stored_names_are_restored_in_a_list(repository):
    generate(repository, "consumers: {credit: {stored_as: '1'}, notify: {stored_as: email}}\n")
    rejected = repository.new(HEAD + "consumers: [credit, notify]\n")
    assert "R604" in rejected.output
    assert repository.new(HEAD + consumers_line(rejected.output)).code == 0
    assert stored_names(repository) == {"credit": "1", "notify": "email"}


@pytest.mark.parametrize("old", ["credit", "credit, email"])
def test_all_the_consumers_are_replaced_in_two_rounds(repository, old):
    generate(repository, f"consumers: [{old}]\n")
    rejected = repository.new_from_parent(HEAD + "consumers: [status]\n")
    assert re.search(
        "fix: for a rename, .*; otherwise list both the old and the new one, run `inboxgen new .*`, "
        "then remove the old one and run it again before you deploy$",
        rejected.output,
        re.MULTILINE,
    )
    repository.follow(rejected, HEAD + f"consumers: [{old}, status]\n")
    repository.follow(rejected, HEAD + "consumers: [status]\n")
    assert stored_names(repository) == {"status": "status"}
    assert repository.inboxgen("check").code == 0


def test_the_only_consumer_is_renamed_in_one_round(repository):
    generate(repository, "consumers: [credit]\n")
    rejected = repository.new(HEAD + "consumers: [status]\n")
    run_printed(rejected.output, "mkdir", cwd=repository.root)
    assert repository.new(HEAD + consumers_line(rejected.output)).code == 0
    assert stored_names(repository) == {"status": "credit"}
