"""Before release 0.4, `from: whole_body` read a field of that name."""

import re

import pytest

from inboxgen.repository.lock.file import Lock, PendingRevision, format_lock
from tests.support.repositories import Repository


def spec(path, producer=""):
    return f"""\
inbox: orders
dialects: [sqlite]
migrations: none
broker: {{kind: webhook, client: fastapi}}
key: {{event_id: string(50)}}
producer: {{key: {{event_id: body.id}}, {producer}}}
messages: {{Scan: {{dose: {{type: json, from: {path}}}}}}}
consumers: {{scan: {{handles: Scan}}}}
"""


def without_version(folder):
    repository = Repository(folder)
    assert repository.new(spec("whole_body.dose")).code == 0
    lock = folder / "orders.lock"
    lock.write_text(re.sub(r"(?m)^version .*\n", "", lock.read_text()))
    return repository


@pytest.fixture(scope="module")
def old_tree(tmp_path_factory):
    return without_version(tmp_path_factory.mktemp("whole_body"))


@pytest.mark.parametrize(
    ("text", "fix"),
    [
        (spec("whole_body.dose"), "`from: body.whole_body.dose`"),
        (spec("whole_body", "each: body.scans"), "`from: body.whole_body`"),
        (spec("whole_body.dose", "content: body.data"), "`from: body.data.whole_body.dose`"),
        (spec("whole_body").replace("{Scan:", "{Scan: {parts: [Part]}, Part:"), "without `from`"),
    ],
    ids=["plain", "each", "content", "nested"],
)
def test_no_command_records_a_version_before_the_fix(old_tree, text, fix):
    (old_tree.root / "orders.yaml").write_text(f"# edited\n{text}")
    before = old_tree.files()
    for command in ("new", "new --force", "new --amend", "new --settled", "regenerate", "check", "diff"):
        answer = old_tree.inboxgen(*command.split(), "orders.yaml")
        assert answer.code == 3
        assert "R625" in answer.output
        assert fix in " ".join(answer.output.split())
    assert old_tree.files() == before


def test_the_fix_reads_the_field_and_then_frees_the_word(tmp_path):
    repository = without_version(tmp_path)
    decoding = tmp_path / "orders_inbox/decoding.py"

    assert repository.new(spec("body.whole_body.dose")).code == 0
    assert 'item.body().at("whole_body", "dose")' in decoding.read_text()

    assert repository.new(spec("whole_body.total")).code == 0
    assert 'item.body().at("total")' in decoding.read_text()


def test_an_interrupted_first_run_is_not_an_old_release(tmp_path):
    (tmp_path / "orders.lock").write_text(format_lock(Lock(pending_revisions=(PendingRevision("0" * 12, ""),))))
    answer = Repository(tmp_path).new(spec("whole_body.dose"))
    assert answer.code == 0, answer.output
