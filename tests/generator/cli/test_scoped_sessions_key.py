"""`app.scoped_sessions` affects only the code of a standalone package."""

import pytest

from inboxgen.spec import normal_form
from tests.generator.spec.specs import findings, load_text
from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [postgresql]\nconsumers: [credit]\n"
STANDALONE = SPEC + "runtime: none\n"
UNSCOPED = "app: {scoped_sessions: false}\n"
NEW_COLUMN = "extra_columns: {event_type: string(100)}\n"
MODES = ["transaction: managed\n", "transaction: caller\n"]


def revisions(tree):
    return {path: text for path, text in tree.files().items() if "/versions/" in path and path.endswith(".py")}


@pytest.mark.parametrize("mode", MODES)
def test_standalone_spec_accepts_both_values(tmp_path, mode):
    default = load_text(tmp_path, STANDALONE + mode)
    assert default.scoped_sessions
    assert not any("scoped_sessions" in line for line in normal_form(default))
    assert load_text(tmp_path, STANDALONE + mode + "app: {scoped_sessions: true}\n") == default
    unscoped = load_text(tmp_path, STANDALONE + mode + UNSCOPED)
    assert (unscoped.scoped_sessions, unscoped.app) == (False, None)


@pytest.mark.parametrize("runtime", ["copy", "library"])
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("value", ["true", "false"])
def test_other_runtimes_ignore_the_key(tmp_path, runtime, mode, value):
    spec = f"{SPEC}{mode}runtime: {runtime}\n"
    assert load_text(tmp_path, f"{spec}app: {{scoped_sessions: {value}}}\n") == load_text(tmp_path, spec)
    with_metadata = f"{spec}app:\n  metadata: shop:metadata\n"
    assert load_text(tmp_path, f"{with_metadata}  scoped_sessions: {value}\n") == load_text(tmp_path, with_metadata)


@pytest.mark.parametrize("option", ["runtime: none\n", "transaction: caller\n"])
def test_key_does_not_excuse_other_keys(tmp_path, option):
    (found,) = findings(tmp_path, f"{SPEC}{option}app: {{scoped_sessions: true, sessions: 'shop:Local'}}\n")
    assert found.what.startswith("`sessions` cannot be combined")


def test_key_neither_adds_nor_changes_a_revision(tmp_path):
    scoped, unscoped = Tree(tmp_path / "scoped"), Tree(tmp_path / "unscoped")
    for tree, key in ((scoped, ""), (unscoped, UNSCOPED)):
        tree.root.mkdir(exist_ok=True)
        tree.generate("--init-alembic", spec=STANDALONE + key)
        tree.generate(spec=STANDALONE + key + NEW_COLUMN)
    before = revisions(scoped)
    assert len(before) == 2
    assert revisions(unscoped) == before

    scoped.generate(spec=STANDALONE + UNSCOPED + NEW_COLUMN)
    unscoped.generate(spec=STANDALONE + NEW_COLUMN)
    assert revisions(scoped) == revisions(unscoped) == before
