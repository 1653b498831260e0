"""What the previous release made public still exists and accepts the same calls, except for the listed breaks."""

import dataclasses
from fnmatch import fnmatchcase

import pytest
import yaml
from sqlalchemy import make_url

from tests.product.upgrades.interface import breaks, of_generator, of_package, parameters
from tests.product.upgrades.programs import run
from tests.product.upgrades.standalone_programs import public_interface
from tests.product.upgrades.upgraded_trees import upgraded
from tests.support.generated import generated
from tests.support.releases import latest, released_path, released_tree

LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
RELEASED = yaml.load(released_path(latest("interface.yaml")).read_text(), LOADER)

# The deliberate breaks of this version. Each needs its step in docs/upgrading.md. Empty them after recording a release.
REMOVED_FROM_GENERATOR = []
REMOVED_FROM_PACKAGES = []

CLIENTS = {
    "app_async": "dramatiq",
    "app_sessions": "celery",
    "celery": "celery",
    "dramatiq": "dramatiq",
    "each": "faststream",
    "extra_columns_worker": "confluent_kafka",
    "fields": "confluent_kafka",
    "github_flask": "flask",
    "github_tenants": "fastapi",
    "github_worker": "fastapi",
    "kafka": "confluent_kafka",
    "kafka_worker": "confluent_kafka",
    "outbox": "pika",
    "outbox_async": "confluent_kafka",
    "sqs_lambda": "boto3",
    "webhook": "fastapi",
}


def deliberate_breaks(names, removed):
    """Return what `breaks` must report: each of the released `names` that matches a `removed` pattern."""
    return [f"missing: {name}" for name in names if any(fnmatchcase(name, pattern) for pattern in removed)]


def test_commands_flags_spec_keys_and_route_test():
    names = RELEASED["generator"]
    assert breaks(names, of_generator()) == deliberate_breaks(names, REMOVED_FROM_GENERATOR)


@pytest.mark.parametrize("example", RELEASED["packages"])
def test_generated_package(example):
    if example in CLIENTS:
        pytest.importorskip(CLIENTS[example])
    released = RELEASED["packages"][example]
    names = released["names"]
    package = generated("\n".join(released["spec"]) + "\n")
    assert breaks(names, of_package(package)) == deliberate_breaks(names, REMOVED_FROM_PACKAGES)


@pytest.mark.parametrize("name", ["all_tables", "caller", "key_change"])
def test_a_regenerated_project_keeps_the_names_of_its_runtime(name):
    """These have a real lock file. `test_standalone_trees.py` compares the standalone projects."""
    released, no_database = latest(name), make_url("sqlite://")
    names = run(public_interface, released_tree(released), no_database)
    current = run(public_interface, upgraded(released).root, no_database)
    assert breaks(names, current) == deliberate_breaks(names, REMOVED_FROM_PACKAGES)


def test_handled_is_both_a_dataclass_and_a_tuple():
    package = generated()
    handled = package.Handled(package.Outcome.PROCESSED)
    assert dataclasses.asdict(handled) == handled._asdict() == {"outcome": package.Outcome.PROCESSED}
    assert dataclasses.replace(handled, outcome=package.Outcome.DUPLICATE) == (package.Outcome.DUPLICATE,)
    with pytest.raises(dataclasses.FrozenInstanceError):
        handled.outcome = package.Outcome.DUPLICATE


@pytest.mark.parametrize(
    ("function", "compatible"),
    [
        (lambda key=0, limit=0, extra=0, *, more=0, force=0: None, True),
        (lambda key, limit=0, force=0: None, True),
        (lambda name, limit=0, *, force=0: None, False),
        (lambda key, limit, *, force=0: None, False),
        (lambda key, *, limit=0, force=0: None, False),
        (lambda key, limit=0: None, False),
        (lambda key, limit=0, *, extra, force=0: None, False),
    ],
)
def test_the_comparison_detects_incompatible_signatures(function, compatible):
    released = {"purge": parameters(lambda key, limit=0, *, force=0: None)}
    assert (breaks(released, {"purge": parameters(function)}) == []) is compatible
