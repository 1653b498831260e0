"""A lock file of 0.8 does not record which edit wrote its last revision, so `--amend` stops only after a new change."""

import pytest

from tests.support.releases import Tree, recorded


@pytest.mark.parametrize("regenerates", [False, True])
def test_amend_replaces_the_last_revision_as_in_0_8(tmp_path, regenerates):
    # This tree's last revision widens `event_type`. A later edit has removed `region`, and awaits `--settled`.
    tree = Tree.copy_of(recorded("0.8", "standalone_extra_column_removed"), tmp_path)
    head = tree.lock.head
    if regenerates:
        tree.generate()
    spec = tree.spec.replace("{event_type: string(100)}", "{event_type: string(120), region: string(20)}")
    assert f"revision {head} was replaced by" in tree.generate("--amend", spec=spec)


def test_amend_stops_after_the_next_change_without_a_revision(tmp_path):
    tree = Tree.copy_of(recorded("0.8", "standalone_extra_column_added"), tmp_path)
    head, original = tree.lock.head, tree.spec
    tree.generate(spec=original.replace("extra_columns: {event_type: string(100)}\n", ""))

    answer = tree.new(original, "--amend")

    assert (answer.code, f"revision {head} of an earlier edit" in answer.output) == (3, True)


def test_an_upgrade_revision_in_the_same_run_can_be_amended(tmp_path, sample_upgrade):
    tree = Tree.copy_of(recorded("0.8", "extra_column_added"), tmp_path)
    lines = tree.spec.splitlines(keepends=True)
    tree.generate(spec="".join(line for line in lines if not line.startswith("extra_columns:")))
    assert (tree.revisions()[-1], bool(tree.lock.unsettled)) == ("upgrade_schema", True)
    files = tree.files()
    tree.generate("--amend")
    assert tree.files() == files
