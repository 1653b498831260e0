"""How the parent of an inbox revision is chosen among the user's revisions."""

import pytest

from inboxgen.diagnostics import RepositoryError
from inboxgen.repository.revisions.graph import AlembicEnvironment, Revision


def environment(lines: dict[str, str], labels: dict[str, str] | None = None) -> AlembicEnvironment:
    """Build an environment. `lines` maps revisions to their parents, and `labels` to their branch labels."""
    revisions = {
        name: Revision(
            name, tuple(parents.split()), tuple((labels or {}).get(name, "").split()), (), f"m/{name[0]}/{name}.py"
        )
        for name, parents in lines.items()
    }
    return AlembicEnvironment("alembic.ini", "m", ("m/u", "m/o"), revisions)


TWO_HEADS = environment({"u1": "", "u2": "u1", "u3": "u1"}, {"u3": "messaging"})


def code(error: pytest.ExceptionInfo[RepositoryError]) -> str:
    (finding,) = error.value.diagnostics
    assert finding.fix
    return finding.code


@pytest.mark.parametrize(
    ("lines", "parent"),
    [
        ({}, None),
        ({"u1": ""}, "u1"),
        ({"u1": "", "u2": "u1"}, "u2"),
        ({"u1": "", "u2": "u1", "u3": "u1", "u4": "u2 u3"}, "u4"),
    ],
)
def test_first_revision_follows_the_only_head(lines: dict[str, str], parent: str | None) -> None:
    assert environment(lines).first_parent() == parent


def test_two_heads_are_rejected_and_both_named() -> None:
    with pytest.raises(RepositoryError, match="u2, u3") as error:
        TWO_HEADS.first_parent()
    assert code(error) == "R510"
    assert "`inboxgen new SPEC --after REV`" in error.value.diagnostics[0].fix


def test_each_head_is_named_with_the_labels_that_it_inherits() -> None:
    lines = {"a1": "", "a2": "a1", "b1": "", "c1": ""}
    with pytest.raises(RepositoryError) as error:
        environment(lines, {"a1": "legacy", "a2": "django", "b1": "main"}).first_parent()
    assert error.value.diagnostics[0].what == "Alembic has 3 heads: a2 (django, legacy), b1 (main), c1"


@pytest.mark.parametrize("after", ["u2", "u3"])
def test_after_selects_a_head(after: str) -> None:
    assert TWO_HEADS.first_parent(after=after) == after


def test_after_accepts_an_unambiguous_prefix() -> None:
    long = environment({"abcdef": "", "abxyz": ""})
    assert long.first_parent(after="abc") == "abcdef"
    with pytest.raises(RepositoryError, match="several") as error:
        long.first_parent(after="ab")
    assert code(error) == "R511"


@pytest.mark.parametrize(("after", "expected"), [("nope", "R511"), ("u1", "R512")])
def test_after_must_be_a_head(after: str, expected: str) -> None:
    with pytest.raises(RepositoryError) as error:
        TWO_HEADS.first_parent(after=after)
    assert code(error) == expected


def test_branch_label_selects_a_head() -> None:
    assert TWO_HEADS.first_parent(branch="messaging") == "u3"
    grown = environment({"u1": "", "u2": "u1", "u3": "u1", "u4": "u3"}, {"u3": "messaging"})
    assert grown.first_parent(branch="messaging") == "u4"


def test_unknown_branch_label_starts_a_new_branch() -> None:
    assert TWO_HEADS.first_parent(branch="inbox") is None


def test_later_revision_follows_the_head_of_the_last_inbox_revision() -> None:
    assert environment({"u1": "", "o1": "u1"}).head_after("o1") == "o1"
    assert environment({"u1": "", "o1": "u1", "u2": "o1"}).head_after("o1") == "u2"
    assert environment({"u1": "", "o1": "u1", "u2": "o1", "u3": "u1"}).head_after("o1") == "u2"
    assert environment({"u1": "", "o1": "u1", "u2": "u1", "u3": "o1 u2"}).head_after("o1") == "u3"
    branched = environment({"o1": "", "o2": "o1", "u1": "o1"})
    assert branched.head_after("o2", generated=["o1", "o2"]) == "o2"


def test_deleted_inbox_revision_is_rejected() -> None:
    for last, ours in (("o1", ["o1"]), ("o2", ["o1", "o2"])):
        with pytest.raises(RepositoryError) as error:
            environment({"u1": "", "o2": "u1"}).head_after(last, generated=ours)
        assert code(error) == "R513"


@pytest.mark.parametrize(
    "lines",
    [
        {"o1": "", "o2": "o1", "o3": "o1"},
        {"o1": "", "u1": "o1", "u2": "o1"},
        {"u1": "", "o1": "u1", "o2": "u1", "o3": "o2"},
    ],
)
def test_forked_inbox_history_is_rejected(lines: dict[str, str]) -> None:
    ours = [name for name in lines if name.startswith("o")]
    with pytest.raises(RepositoryError) as error:
        environment(lines).head_after(ours[-1], generated=ours)
    assert code(error) == "R514"


def test_merge_revision_resolves_a_fork() -> None:
    healed = environment({"o1": "", "o2": "o1", "o3": "o1", "u2": "o2 o3"})
    assert healed.head_after("o2", generated=["o1", "o2", "o3"]) == "u2"


def test_revision_directory_is_that_of_the_parent() -> None:
    both = environment({"u1": "", "o1": "u1"})
    assert [both.folder_after(parent) for parent in (None, "u1", "o1")] == ["m/u", "m/u", "m/o"]
