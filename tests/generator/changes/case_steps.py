"""Take a repository through the specs of a case."""

import hashlib
import shutil
from functools import partial

from tests.generator.changes.cases import Case
from tests.support.repositories import SPEC, Answer, Repository
from tests.support.shared_folders import shared_folder
from tests.support.trees import generate


def begin_case(repository: Repository, case: Case) -> None:
    """Fill the empty repository with the tree of a case's first spec, which is generated once per test run."""
    spec = case.specs[0].encode()
    first = shared_folder(f"first/{hashlib.sha256(spec).hexdigest()}", partial(generate, spec, SPEC))
    shutil.copytree(first, repository.root, dirs_exist_ok=True)


def apply_case(repository: Repository, case: Case) -> Answer:
    """Do the user's manual steps, and generate the second spec of a case."""
    for before, after in case.moves.items():
        (repository.root / before).rename(repository.root / after)
    made = repository.new(case.specs[1])
    assert made.code == 0, made.output
    return made
