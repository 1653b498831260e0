"""SQLite before 3.39 rejects HAVING without GROUP BY."""

from tests.generator.changes.case_steps import apply_case, begin_case
from tests.generator.changes.cases import CASES
from tests.support.repositories import Repository


def test_no_check_uses_having_without_group_by(tmp_path):
    case = CASES["add_key_column"]
    repository = Repository(tmp_path)
    begin_case(repository, case)
    apply_case(repository, case)
    assert repository.new(case.specs[1], "--settled").code == 0
    scripts = "".join(text for path, text in repository.files().items() if "/sqlite/" in path)
    assert "holds markers" in scripts
    assert "backfilled markers" in scripts
    assert [query for query in scripts.split(";") if "HAVING" in query and "GROUP BY" not in query] == []
