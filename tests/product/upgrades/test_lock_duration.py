"""A lock duration that earlier releases accepted is an error only for new trees."""

import shutil
from pathlib import Path
from unittest import mock

import pytest

from inboxgen import targets
from tests.support.releases import Tree

BROKER_TREES = Path(__file__).parent / "broker_trees"
LONG_LEASE = "  email: {effect: external, lease: 10h}\n"
for_both_brokers = pytest.mark.parametrize("broker", ["sqs", "service_bus"])


@pytest.fixture(autouse=True)
def skip_rendering():
    with mock.patch.object(targets, "package_files", return_value=()):
        yield


@for_both_brokers
def test_released_tree_gets_a_note(tmp_path, broker):
    tree = Tree(shutil.copytree(BROKER_TREES / broker, tmp_path / "tree"))
    assert "`lock_duration: 13h` exceeds" in tree.generate()
    assert "`lock_duration: 13h` exceeds" in tree.generate("--settled", spec=tree.spec + "  email: {}\n")


@for_both_brokers
def test_new_tree_gets_an_error(tmp_path, broker):
    spec = Tree(BROKER_TREES / broker).spec
    tree = Tree(tmp_path)
    assert "E354" in tree.new(spec).output
    tree.generate(spec=spec.replace("13h", "5m"))
    assert "E354" in tree.new(spec).output


def test_a_lease_that_fits_the_long_lock_gets_a_note(tmp_path):
    tree = Tree(shutil.copytree(BROKER_TREES / "sqs", tmp_path / "tree"))
    spec = tree.spec.replace("kind: sqs", "kind: sqs, client: boto3") + LONG_LEASE
    assert "`lease: 10h` exceeds" in tree.generate(spec=spec)
    assert "E319" in tree.new(spec.replace("13h", "12h")).output
    assert "`lease: 10h` exceeds" in Tree(tmp_path).new(spec).output
    assert not (tmp_path / "orders.lock").exists()
