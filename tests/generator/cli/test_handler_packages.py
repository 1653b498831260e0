"""A handler can be a package, which Python imports in preference to a module with the same name."""

from pathlib import Path

import pytest

from tests.support.printed import by_system, run_printed
from tests.support.repositories import Repository

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit, email]\n"
HANDLERS = "orders_inbox/handlers"


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    """Create a repository whose `email` handler is a package."""
    made = Repository(tmp_path)
    assert made.new(SPEC, "--init-alembic").code == 0
    package = tmp_path / HANDLERS / "email"
    package.mkdir()
    (tmp_path / HANDLERS / "email.py").rename(package / "__init__.py")
    return made


def test_no_stub_is_written_next_to_the_package(repository: Repository) -> None:
    assert repository.inboxgen("check").output == "orders.yaml: up to date\n"
    made = repository.new(SPEC.replace("credit,", "credit, audit,"))
    assert f"create {HANDLERS}/audit.py" in made.output
    assert not (repository.root / HANDLERS / "email.py").exists()
    assert repository.inboxgen("check").code == 0


def test_package_signature_is_inspected(repository: Repository) -> None:
    (repository.root / HANDLERS / "email" / "__init__.py").write_text("def handle(message: object) -> None: ...\n")
    answer = repository.inboxgen("check")
    assert answer.code == 1
    assert answer.output.startswith(f"{HANDLERS}/email/__init__.py:1:1: stale[S307]")


def test_renamed_consumer_asks_to_move_the_package(repository: Repository) -> None:
    renamed = SPEC.replace("[credit, email]", "{credit: {}, letters: {stored_as: email}}")
    rejected = repository.new(renamed)
    assert rejected.code == 3
    old, new = Path(HANDLERS, "email"), Path(HANDLERS, "letters")
    assert by_system(f" mv {old} {new}\n", f'`move "{old}" "{new}"`\n') in rejected.output
    run_printed(rejected.output, "mkdir", cwd=repository.root)
    assert repository.new(renamed).code == 0
    assert repository.inboxgen("check").code == 0


def test_unused_handler_package_is_reported(repository: Repository) -> None:
    assert f"{HANDLERS}/email/__init__.py is no longer called" in repository.new(SPEC.replace(", email", "")).output
