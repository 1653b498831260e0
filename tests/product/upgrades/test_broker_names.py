"""Consumers keep their names on the broker across upgrades and renames.

`broker_trees/` has the specs, lock files and immutable files that release 0.2 generated.
"""

from unittest import mock

import pytest

from inboxgen import targets
from tests.support.releases import BROKER_TREES, Tree, released_broker_tree


@pytest.fixture(autouse=True)
def render():
    """Record the inbox that the templates receive, and save the time of rendering them."""
    with mock.patch.object(targets, "package_files", return_value=()) as package_files:
        yield package_files


def rendered_names(render):
    inbox = render.call_args.args[0]
    return [inbox.broker_name(consumer) for consumer in inbox.consumers]


def renamed(spec):
    return spec.replace("credit: {}", "booking: {stored_as: credit}")


@pytest.mark.parametrize(
    ("broker", "kept", "added"),
    [
        ("kafka", ["orders-credit", "orders-email"], "orders-erp"),
        ("nats", ["credit", "email"], "orders-erp"),
        ("redis", ["credit", "email"], "orders-erp"),
        ("celery", ["orders.credit", "orders.email"], "orders.erp"),
        ("dramatiq", ["orders.credit", "orders.email"], "orders.erp"),
    ],
)
def test_released_consumers_keep_their_names(tmp_path, render, broker, kept, added):
    tree = released_broker_tree(broker, tmp_path)
    assert "changes from" not in tree.generate(spec=renamed(tree.spec))
    assert rendered_names(render) == kept
    later = tree.spec.replace("email:", "mail:") + "  shipping: {stored_as: erp}\n"
    assert "changes from" not in tree.generate("--settled", spec=later)
    assert rendered_names(render) == [*kept, added]


@pytest.mark.parametrize(
    ("broker", "names"),
    [
        ("kafka", ["orders-credit", "orders-Shop.Mailer"]),
        ("nats", ["orders-credit", "orders-Shop_Mailer-333b0538"]),
        ("celery", ["orders.credit", "orders.Shop.Mailer"]),
    ],
)
def test_a_new_tree_uses_the_stored_names(tmp_path, render, broker, names):
    tree = Tree(tmp_path)
    spec = (BROKER_TREES / broker / "orders.yaml").read_text()
    for version in (spec, renamed(spec)):
        tree.generate(spec=version)
        assert rendered_names(render) == names


def test_a_kept_name_survives_amending_and_removing_the_consumer(tmp_path, render):
    tree = released_broker_tree("nats", tmp_path)
    spec = tree.spec
    tree.generate("--amend", spec=spec.replace("  credit: {}\n", ""))
    tree.generate("--amend", spec=spec)
    assert rendered_names(render) == ["credit", "email"]


def test_a_kept_name_does_not_move_to_another_broker(tmp_path, render):
    tree = released_broker_tree("nats", tmp_path)
    tree.generate(spec=tree.spec.replace("nats", "redis"))
    assert rendered_names(render) == ["orders-credit", "orders-Shop.Mailer"]


def test_a_changed_name_is_reported(tmp_path, render):
    tree = released_broker_tree("redis", tmp_path)
    spec = tree.spec
    output = tree.generate(spec=spec.replace("credit: {}", "credit: {broker_name: billing}"))
    assert "Redis consumer group of credit changes from 'credit' to 'billing'" in output
    assert rendered_names(render) == ["billing", "email"]
    assert "changes from 'billing' to 'credit'" in tree.generate(spec=spec)


def test_a_new_consumer_cannot_take_a_kept_name(tmp_path):
    tree = released_broker_tree("kafka", tmp_path)
    lock = tree.lock
    answer = tree.new(tree.spec + "  newsletter: {stored_as: email}\n")
    assert answer.code == 3
    assert "[R623]: consumers email and newsletter would share the name orders-email" in answer.output
    assert tree.lock == lock
