"""Take a repository through the specs of a case."""

from tests.generator.changes.cases import Case
from tests.support.repositories import Answer, Repository
from tests.support.tree_copies import copy_generated


def begin_case(repository: Repository, case: Case) -> None:
    """Fill the empty repository with the tree of a case's first spec, which is generated once per test run."""
    copy_generated(repository.root, (case.specs[0], "--init-alembic"))


def apply_case(repository: Repository, case: Case) -> Answer:
    """Do the user's manual steps, and generate the second spec of a case."""
    for before, after in case.moves.items():
        (repository.root / before).rename(repository.root / after)
    made = repository.new(case.specs[1])
    assert made.code == 0, made.output
    return made


def copy_applied_case(repository: Repository, case: Case) -> Answer:
    """Copy the result of `apply_case` over the unedited tree of `begin_case`, or run it if it has manual steps."""
    if case.moves:
        return apply_case(repository, case)
    return Answer(0, copy_generated(repository.root, (case.specs[0], "--init-alembic"), (case.specs[1],)))


def copy_settled_case(repository: Repository, case: Case, times: int = 1) -> Answer:
    """Copy the result of running `new --settled` that many times, over the unedited tree of the step before."""
    settled = [(case.specs[1], "--settled")] * times
    return Answer(0, copy_generated(repository.root, (case.specs[0], "--init-alembic"), (case.specs[1],), *settled))
