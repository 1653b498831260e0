from dataclasses import replace
from pathlib import Path

import pytest

from inboxgen.diagnostics import RepositoryError
from inboxgen.repository.lock.file import parse_lock
from inboxgen.repository.plan.apply import apply
from tests.generator.pipeline.conftest import Planner
from tests.support.fake_product import rewrite
from tests.support.printed import by_system

pytestmark = pytest.mark.tier("fast")

MODELS = "orders_inbox/models.py"
HANDLER = "orders_inbox/handlers/credit.py"


def codes(planned: Planner, **options: object) -> list[tuple[str, str]]:
    return [(diagnostic.code, diagnostic.location.path) for diagnostic in planned(**options).rejections]  # type: ignore[arg-type]


def frozen_sql(project: Path) -> Path:
    (path,) = project.glob("golden/orders/sqlite/0001_*.up.sql")
    return path


def revisions(project: Path) -> list[Path]:
    return sorted(project.glob("migrations/versions/*.py"))


def test_first_run_writes_everything_and_second_run_nothing(project: Path, planned: Planner) -> None:
    assert [diagnostic.code for diagnostic in planned().stale] == ["S301"]
    assert apply(planned())
    before = {path: (path.read_bytes(), path.stat().st_mtime_ns) for path in project.rglob("*") if path.is_file()}
    assert not apply(planned())
    assert not planned().stale
    assert {path: (path.read_bytes(), path.stat().st_mtime_ns) for path in before} == before
    assert len(revisions(project)) == 1


def test_the_lock_file_names_each_file_with_its_owner(project: Path, planned: Planner) -> None:
    apply(planned())
    lock = parse_lock((project / "orders.lock").read_text(encoding="utf-8"), "orders.lock")
    kinds = {entry.path: entry.kind for entry in lock.entries}
    assert kinds[MODELS] == "derived"
    assert kinds[HANDLER] == "yours"
    assert kinds[frozen_sql(project).relative_to(project).as_posix()] == "frozen"
    assert lock.head == revisions(project)[0].name[:12]
    assert not lock.interrupted


def test_a_change_updates_generated_files_and_appends_a_revision(project: Path, planned: Planner) -> None:
    apply(planned())
    (first,) = revisions(project)
    rewrite(project / "orders.yaml", columns="id extra")
    plan = planned()
    assert {diagnostic.code for diagnostic in plan.stale} == {"S303", "S304"}
    assert plan.revision is not None
    assert plan.revision.parent == first.name[:12]
    apply(plan)
    assert (project / MODELS).read_text() == "COLUMNS = 'id extra'\n"
    assert len(revisions(project)) == 2
    assert not planned().stale


def test_equivalent_spec_is_not_stale_but_updates_the_lock_file(project: Path, planned: Planner) -> None:
    apply(planned())
    spec = project / "orders.yaml"
    spec.write_text("# a comment\n" + spec.read_text())
    assert not planned().stale
    assert apply(planned())
    assert not apply(planned())


def test_another_generator_is_not_stale_if_it_renders_the_same(
    project: Path, planned: Planner, monkeypatch: pytest.MonkeyPatch
) -> None:
    apply(planned())
    monkeypatch.setattr("inboxgen.pipeline.planning.generator_hash", lambda: "f" * 64)
    plan = planned()
    assert not plan.stale
    assert plan.after.generator == "f" * 64


def test_a_lock_file_of_another_spec_is_stale_even_if_the_files_match(project: Path, planned: Planner) -> None:
    apply(planned())
    plan = planned()
    outdated = replace(plan, before=replace(plan.after, spec_lines=plan.after.spec_lines[1:]))
    assert [diagnostic.code for diagnostic in outdated.stale] == ["S306"]


def test_a_generated_file_that_was_edited_is_rejected_and_force_drops_the_edit(project: Path, planned: Planner) -> None:
    apply(planned())
    (project / MODELS).write_text("mine\n")
    assert codes(planned) == [("R406", MODELS)]
    with pytest.raises(RepositoryError):
        apply(planned())
    assert (project / MODELS).read_text() == "mine\n"
    apply(planned(force=True))
    assert (project / MODELS).read_text() == "COLUMNS = 'id'\n"


def test_a_foreign_file_in_the_way_is_rejected_even_by_force(project: Path, planned: Planner) -> None:
    (project / "orders_inbox").mkdir()
    (project / MODELS).write_text("mine\n")
    assert codes(planned, force=True) == [("R407", MODELS)]
    with pytest.raises(RepositoryError):
        apply(planned())
    assert not (project / "orders.lock").exists()
    assert not revisions(project)


def test_all_rejections_are_reported_together(project: Path, planned: Planner) -> None:
    apply(planned())
    (project / MODELS).write_text("mine\n")
    frozen_sql(project).unlink()
    assert sorted(code for code, _ in codes(planned)) == ["R404", "R406"]


def test_immutable_files_are_never_rendered_again(project: Path, planned: Planner) -> None:
    apply(planned())
    frozen_sql(project).write_text("by a DBA\n")
    path = frozen_sql(project).relative_to(project).as_posix()
    assert codes(planned, force=True) == [("R405", path)]
    plan = planned(accept=(path,))
    assert not plan.rejections
    apply(plan)
    assert frozen_sql(project).read_text() == "by a DBA\n"
    assert not planned().stale
    assert not planned().rejections


def test_accepting_what_is_not_immutable_is_rejected(project: Path, planned: Planner) -> None:
    apply(planned())
    assert codes(planned, accept=(MODELS, "no.sql")) == [("R410", "no.sql"), ("R410", MODELS)]


def test_handlers_are_written_once_then_only_when_missing(project: Path, planned: Planner) -> None:
    apply(planned())
    (project / HANDLER).write_text("my code\n")
    assert not planned().stale
    assert not apply(planned())
    (project / HANDLER).unlink()
    assert [diagnostic.code for diagnostic in planned().stale] == ["S303"]
    apply(planned())
    assert (project / HANDLER).read_text() == "raise NotImplementedError\n"


def test_a_removed_consumers_handler_is_reported_once_and_stays(project: Path, planned: Planner) -> None:
    apply(planned())
    rewrite(project / "orders.yaml", consumers="email")
    plan = planned()
    assert plan.unused_handlers == (HANDLER,)
    apply(plan)
    assert (project / HANDLER).exists()
    assert not planned().unused_handlers


def test_package_rename_deletes_generated_files_and_asks_to_move_handlers(project: Path, planned: Planner) -> None:
    apply(planned())
    for handler in project.glob("orders_inbox/handlers/*.py"):
        handler.write_text("EDITED = True\n")
    rewrite(project / "orders.yaml", package="inboxes/orders")
    plan = planned()
    assert [(diagnostic.code, diagnostic.location.path) for diagnostic in plan.rejections] == [
        ("R409", "inboxes/orders/handlers/credit.py"),
        ("R409", "inboxes/orders/handlers/email.py"),
    ]
    assert plan.rejections[0].fix == by_system(
        f"mkdir -p inboxes/orders/handlers && mv {HANDLER} inboxes/orders/handlers/credit.py",
        rf'`mkdir "inboxes\orders\handlers"`, then `move "{Path(HANDLER)}" "inboxes\orders\handlers\credit.py"`',
    )
    (project / "inboxes" / "orders").mkdir(parents=True)
    (project / "orders_inbox" / "handlers").rename(project / "inboxes" / "orders" / "handlers")
    apply(planned())
    assert not (project / "orders_inbox").exists()
    assert (project / "inboxes/orders/models.py").exists()
    assert not planned().stale


def test_a_renamed_consumer_asks_for_its_handler(project: Path, planned: Planner) -> None:
    apply(planned())
    rewrite(project / "orders.yaml", consumers="credits=credit email")
    (finding,) = planned().rejections
    assert finding.code == "R409"
    assert finding.fix == by_system(
        f"mkdir -p orders_inbox/handlers && mv {HANDLER} orders_inbox/handlers/credits.py",
        rf'`mkdir "orders_inbox\handlers"`, then `move "{Path(HANDLER)}" "orders_inbox\handlers\credits.py"`',
    )
    (project / HANDLER).rename(project / "orders_inbox/handlers/credits.py")
    apply(planned())
    assert not planned().stale


def test_an_orphan_that_was_edited_is_not_deleted(project: Path, planned: Planner) -> None:
    apply(planned())
    rewrite(project / "orders.yaml", package="other")
    (project / MODELS).write_text("mine\n")
    assert ("R408", MODELS) in codes(planned)


def test_files_that_equal_the_rendered_are_adopted_without_a_lock_file(project: Path, planned: Planner) -> None:
    apply(planned())
    lock = (project / "orders.lock").read_text()
    rewrite(project / "orders.yaml", migrations="none")
    (project / "orders.lock").unlink()
    for path in revisions(project):
        path.unlink()
    frozen_sql(project).unlink()
    apply(planned())
    again = (project / "orders.lock").read_text()
    assert f"derived {_digest(lock, MODELS)} {MODELS}" in again


def _digest(lock: str, path: str) -> str:
    return next(line.split()[1] for line in lock.splitlines() if line.endswith(f" {path}"))
