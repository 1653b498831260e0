from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from inboxgen.diagnostics import RepositoryError
from inboxgen.model import FileKind
from inboxgen.repository.lock.file import (
    HEADER,
    Earlier,
    Entry,
    Lock,
    PendingRevision,
    format_lock,
    parse_lock,
    path_of,
)
from inboxgen.repository.lock.fingerprint import sha256

DIGEST = sha256("x")
OTHER = sha256("y")

words = st.text(st.characters(min_codepoint=33, exclude_categories=["Cs", "Zs", "Zl", "Zp", "Cc"]), min_size=1)
lines = st.text(st.characters(min_codepoint=32, exclude_categories=["Cs"]), min_size=1)
digests = st.sampled_from([DIGEST, OTHER])
entries = st.lists(
    st.builds(Entry, words | st.just("a folder/ä.py"), st.sampled_from(FileKind), digests),
    unique_by=lambda entry: entry.path,
).map(lambda found: tuple(sorted(found)))
revisions = st.lists(st.builds(PendingRevision, words, words | st.just("")), unique=True)
locks = st.builds(
    Lock,
    spec_lines=st.lists(lines).map(tuple),
    source=digests | st.just(""),
    generator=digests | st.just(""),
    head=words | st.just(""),
    protected=words | st.just(""),
    version=words | st.just(""),
    entries=entries,
    pending=entries,
    pending_revisions=revisions.map(lambda found: tuple(sorted(found))),
    unsettled=st.lists(lines).map(tuple),
    earlier=st.builds(Earlier, words | st.just(""), st.lists(lines).map(tuple), st.lists(lines).map(tuple)),
    absent=digests.map(lambda digest: (f"mariadb {digest}", f"sqlite {digest}")) | st.just(()),
)


@given(locks)
def test_a_lock_file_reads_back_as_it_was(lock: Lock) -> None:
    assert parse_lock(format_lock(lock), "orders.lock") == lock


def test_a_lock_file_is_sorted_by_word_and_path() -> None:
    lock = Lock(
        spec_lines=("b: 1", "a: 2"),
        source=DIGEST,
        generator=OTHER,
        head="abc",
        entries=(
            Entry("z", FileKind.GENERATED, DIGEST),
            Entry("a", FileKind.USER_OWNED, OTHER),
            Entry("b", FileKind.GENERATED, OTHER),
        ),
        pending=(Entry("q", FileKind.IMMUTABLE, DIGEST),),
        pending_revisions=(PendingRevision("r", "p"),),
        unsettled=("c: 1",),
        earlier=Earlier("x", ("d: 1",), ("e: 1",)),
        absent=(f"sqlite {DIGEST}",),
    )
    assert format_lock(lock).splitlines() == [
        HEADER,
        "checksum 4a6b5a8a9d01d7aba1a8ee2b7fff702a1b3bbe1e14efee87bc3f790cedfa5b98",  # Stored lock files depend on it.
        "",
        f"absent sqlite {DIGEST}",
        f"derived {OTHER} b",
        f"derived {DIGEST} z",
        f"generator {OTHER}",
        "head abc",
        f"pending frozen {DIGEST} q",
        "pending head r p",
        f"source {DIGEST}",
        f"yours {OTHER} a",
        "spec b: 1",
        "spec a: 2",
        "unsettled c: 1",
        "earlier head x",
        "earlier spec d: 1",
        "earlier unsettled e: 1",
    ]


@pytest.mark.parametrize(
    "line",
    [
        "nonsense",
        "absent sqlite",
        "derived abc path",
        f"derived {DIGEST}",
        f"derived {DIGEST} ",
        f"mine {DIGEST} path",
        "generator 1.0",
        "head",
        "spec",
        "pending",
        "pending head",
        "earlier",
        "earlier head",
        "earlier abc def",
        "pending head a b c",
        f"pending {DIGEST} path",
    ],
)
def test_a_broken_line_is_rejected_with_its_number(line: str) -> None:
    with pytest.raises(RepositoryError) as raised:
        parse_lock(f"{HEADER}\nsource {DIGEST}\n{line}\n", "orders.lock")
    (finding,) = raised.value.diagnostics
    assert (finding.code, finding.location.line, finding.source) == ("R401", 3, line)


@pytest.mark.parametrize(
    ("text", "what"),
    [
        ("", "first line"),
        ("head abc\n", "first line"),
        (f"{HEADER}\nhead ab", "truncated"),
        (f"{HEADER}\nhead a\nhead b\n", "twice"),
        (f"{HEADER}\nderived {DIGEST} a\nyours {DIGEST} a\n", "twice"),
    ],
)
def test_a_lock_file_that_is_not_whole_is_rejected(text: str, what: str) -> None:
    with pytest.raises(RepositoryError, match=what):
        parse_lock(text, "orders.lock")


def test_every_broken_line_is_reported_together() -> None:
    with pytest.raises(RepositoryError) as raised:
        parse_lock(f"{HEADER}\nx\ny\n", "orders.lock")
    assert [finding.location.line for finding in raised.value.diagnostics] == [2, 3]


def test_merge_conflict_error_has_a_short_fix() -> None:
    text = (
        f"{HEADER}\n<<<<<<< HEAD\nfrozen {DIGEST} versions/a.py\nhead a\n=======\n"
        f"frozen {DIGEST} versions/b.py\nhead b\n>>>>>>> feature\n"
    )
    with pytest.raises(RepositoryError) as raised:
        parse_lock(text, "orders.lock")
    (finding,) = raised.value.diagnostics
    assert (finding.code, finding.location.line) == ("R402", 2)
    assert "git checkout DEPLOYED -- orders.lock" in finding.fix
    assert "inboxgen new" in finding.fix
    assert len(finding.fix) < 400


MERGEABLE = Lock(spec_lines=("a=1",), head="a", entries=(Entry("a.py", FileKind.IMMUTABLE, DIGEST),), version="0.1.0")


@pytest.mark.parametrize("added", ["spec b=1", "unsettled b=1", "upgraded b", "protected a", f"frozen {DIGEST} b.py"])
def test_history_from_another_branch_breaks_the_checksum(added: str) -> None:
    with pytest.raises(RepositoryError, match="checksum"):
        parse_lock(f"{format_lock(MERGEABLE)}{added}\n", "orders.lock")


@pytest.mark.parametrize(("old", "new"), [("0.1.0", "0.2.0"), (DIGEST, OTHER), ("a.py", "renamed.py")])
def test_an_upgrade_or_an_accepted_revision_keeps_the_checksum(old: str, new: str) -> None:
    assert parse_lock(format_lock(MERGEABLE).replace(old, new), "orders.lock") != MERGEABLE


@pytest.mark.parametrize("line", ['package="shop/inbox"', 'message.Paid={"fields":[],"parser":"shop.events:Paid"}'])
def test_renaming_the_application_keeps_the_checksum(line: str) -> None:
    text = format_lock(replace(MERGEABLE, spec_lines=(line,), unsettled=(line,))).replace("shop", "store")
    assert parse_lock(text, "orders.lock").spec_lines == (line.replace("shop", "store"),)


def test_a_lock_file_without_a_checksum_opens() -> None:
    header, checksum, _, records = format_lock(MERGEABLE).split("\n", 3)
    assert checksum.startswith("checksum ")
    assert parse_lock(f"{header}\n{records}", "orders.lock") == MERGEABLE


def test_the_lock_file_is_next_to_the_spec() -> None:
    assert path_of("orders.yaml") == "orders.lock"
    assert path_of("orders.v2.yml") == "orders.v2.lock"
