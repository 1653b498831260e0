"""Old and new code deliver messages alternately while a change is unsettled."""

import re
from pathlib import Path

from sqlalchemy import URL

from tests.generator.changes.case_steps import begin_case, copy_applied_case, copy_settled_case
from tests.generator.changes.cases import CASES, Case
from tests.generator.changes.replicas import Replicas, on_both_runtimes
from tests.generator.changes.upgrading import up
from tests.support.repositories import Repository, count


class StandaloneCase(Case):
    """The same change with `runtime: none`, which takes a retention period in place of a broker."""

    @property
    def specs(self) -> tuple[str, ...]:
        specs = (re.sub(r"broker:\n(  .*\n)+", "retention: 30d\n", spec) for spec in super().specs)
        return tuple(spec.replace("runtime: copy\n", "") + "runtime: none\n" for spec in specs)


def case_with(runtime: str, name: str) -> Case:
    return StandaloneCase(name) if runtime == "none" else CASES[name]


def expanded(case: Case, url: URL, folder: Path) -> tuple[Repository, Replicas, Replicas]:
    """Migrate to the second spec, and keep a copy of the first release's code."""
    roots = [folder / "old", folder / "new"]
    for root in roots:
        root.mkdir()
        begin_case(Repository(root), case)
    up(Repository(roots[0]), url, "upgrade head")
    new = Repository(roots[1])
    copy_applied_case(new, case)
    up(new, url, "upgrade head")
    return new, Replicas(roots[0], url), Replicas(roots[1], url)


@on_both_runtimes(copy="sqlite postgresql mariadb", none="postgresql mariadb")
def test_add_key_column(tmp_path: Path, url: URL, runtime: str) -> None:
    case = case_with(runtime, "add_key_column")
    error = "RefusedWithoutMarker"
    repository, old, new = expanded(case, url, tmp_path)
    assert old.deliver("message_id=a", "message_id=b", "message_id=a") == ["PROCESSED", "PROCESSED", "DUPLICATE"]
    # The old key still applies. A different message that violates it raises, and one that matches the backfill value is
    # a duplicate.
    deliveries = ("message_id=a,tenant=main", "message_id=b,tenant=x", "message_id=c,tenant=x", "message_id=c,tenant=y")
    assert new.deliver(*deliveries) == ["DUPLICATE", error, "PROCESSED", error]
    assert old.deliver("message_id=c") == ["DUPLICATE"]
    copy_settled_case(repository, case)
    up(repository, url, "-x settle_inbox=inbox upgrade head", "check")
    assert new.deliver("message_id=c,tenant=x", "message_id=c,tenant=y") == ["DUPLICATE", "PROCESSED"]
    assert old.deliver("message_id=d")[0].endswith("Error")
    assert count(url, "inbox") == 4


@on_both_runtimes(copy="sqlite postgresql mysql", none="sqlite")
def test_remove_key_column(tmp_path: Path, url: URL, runtime: str) -> None:
    case = case_with(runtime, "remove_key_column")
    error = "RefusedWithoutMarker"
    repository, old, new = expanded(case, url, tmp_path)
    assert old.deliver("message_id=a,tenant=#1", "message_id=a,tenant=#2") == ["PROCESSED", error]
    assert new.deliver("message_id=a", "message_id=b", "message_id=b") == ["DUPLICATE", "PROCESSED", "DUPLICATE"]
    assert old.deliver("message_id=b,tenant=#1") == [error]
    copy_settled_case(repository, case)
    up(repository, url, "upgrade head", "check")
    assert new.deliver("message_id=b", "message_id=c") == ["DUPLICATE", "PROCESSED"]
    assert count(url, "inbox") == 3


@on_both_runtimes(copy="sqlite postgresql mariadb mysql", none="postgresql")
def test_rename_table(tmp_path: Path, url: URL, runtime: str) -> None:
    case = case_with(runtime, "rename_table")
    repository, old, new = expanded(case, url, tmp_path)
    assert new.deliver("message_id=a", "message_id=a") == ["PROCESSED", "DUPLICATE"]
    # SQLite has no insertable views.
    seen = ["OperationalError"] * 2 if url.get_backend_name() == "sqlite" else ["DUPLICATE", "PROCESSED"]
    assert old.deliver("message_id=a", "message_id=b") == seen
    copy_settled_case(repository, case)
    up(repository, url, "upgrade head", "check")
    assert old.deliver("message_id=c")[0].endswith("Error")
    assert new.deliver("message_id=a") == ["DUPLICATE"]
