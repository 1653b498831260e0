"""The example `three_consumers.yaml` gets its two later edits, and is then settled."""

from pathlib import Path

from sqlalchemy import URL

from tests.generator.changes.trees import WALKTHROUGH_SPECS
from tests.generator.changes.upgrading import SILENT, assert_fresh, up
from tests.support.repositories import Repository, count, fill
from tests.support.trees import SPEC_PATHS

FIRST, SECOND, THIRD = (SPEC_PATHS[name].read_text() for name in WALKTHROUGH_SPECS)
HANDLERS = "three_consumers_inbox/handlers"


def begin(folder: Path) -> Repository:
    repository = Repository(folder)
    assert repository.new(FIRST, "--init-alembic").code == 0
    return repository


def generate_third_spec(repository: Repository) -> str:
    """Move the renamed consumer's handler as the error advises, and generate the third spec."""
    rejected = repository.new(THIRD)
    assert (rejected.code, f" mv {HANDLERS}/email.py {HANDLERS}/letters.py" in rejected.output) == (3, True)
    (repository.root / HANDLERS / "email.py").rename(repository.root / HANDLERS / "letters.py")
    made = repository.new(THIRD)
    assert made.code == 0, made.output
    return made.output


def test_removing_a_consumer_reports_what_remains(tmp_path: Path) -> None:
    repository = begin(tmp_path)
    assert repository.new(SECOND).code == 0
    output = generate_third_spec(repository)
    assert "the markers of erp-sync stay in inbox as 'erp' until they expire" in output
    assert "erp_sync.py is no longer called; you can delete it" in output


def test_database_migrates_through_the_whole_sequence(tmp_path: Path, sqlite_url: URL) -> None:
    """test_upgrade.py makes each kind of edit on the other databases."""
    url = sqlite_url
    (tmp_path / "repository").mkdir()
    repository = begin(tmp_path / "repository")
    up(repository, url, "upgrade head")
    fill(url, repository.inbox(), 200)
    for change in (lambda: repository.new(SECOND), lambda: generate_third_spec(repository)):
        change()
        assert up(repository, url, "upgrade head", "check").count(SILENT) == 1
        assert count(url, "inbox", "source = 'shop'") == 200
    assert repository.new(THIRD, "--settled").code == 0
    rounds = ("upgrade head", "check", "downgrade -1", "upgrade head", "check")
    assert up(repository, url, *rounds).count(SILENT) == 2
    assert count(url, "inbox") == 200
    assert_fresh(repository, url, tmp_path / "fresh.sqlite")
