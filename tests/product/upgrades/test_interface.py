"""Everything that a release made public still exists and accepts the same calls."""

import dataclasses

import pytest
import yaml

from tests.product.upgrades.interface import breaks, of_generator, of_package, parameters
from tests.support.generated import SYNC, generated, package_sources
from tests.support.releases import find_released

LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
RELEASES = {path.parent.name: yaml.load(path.read_text(), LOADER) for path in find_released("interface.yaml")}
PACKAGES = [(release, example) for release, recorded in RELEASES.items() for example in recorded["packages"]]
OLDER_TREE = ("undocumented_aliases",)
CLIENTS = {
    "app_async": "dramatiq",
    "app_sessions": "celery",
    "celery": "celery",
    "dramatiq": "dramatiq",
    "each": "faststream",
    "extra_columns_worker": "confluent_kafka",
    "fields": "confluent_kafka",
    "github_flask": "flask",
    "kafka": "confluent_kafka",
    "kafka_worker": "confluent_kafka",
    "outbox": "pika",
    "outbox_async": "confluent_kafka",
    "sqs_lambda": "boto3",
    "webhook": "fastapi",
}


@pytest.mark.parametrize("release", RELEASES)
def test_commands_flags_spec_keys_and_route_test(release):
    assert breaks(RELEASES[release]["generator"], of_generator()) == []


@pytest.mark.parametrize(("release", "example"), PACKAGES)
def test_generated_package(release, example):
    if example in CLIENTS:
        pytest.importorskip(CLIENTS[example])
    recorded = RELEASES[release]["packages"][example]
    package = generated("\n".join(recorded["spec"]), legacy=OLDER_TREE)
    assert breaks(recorded["names"], of_package(package)) == []


def test_the_error_of_the_commands_keeps_both_its_names():
    package = generated(f"{SYNC}retention: 30d\n", legacy=OLDER_TREE)
    assert package.operations.Refusal is package.operations.CommandError is package._core.commands.results.CommandError


def test_a_new_tree_lacks_only_the_undocumented_aliases():
    spec = f"{SYNC}retention: 30d\n"
    new, older = generated(spec), generated(spec, legacy=OLDER_TREE)
    assert breaks(of_package(older), of_package(new)) == ["missing: errors.postgresql.read"]
    assert new.errors.Fault is new.faults.Fault
    assert not hasattr(new.operations, "Refusal")
    assert [path for path, text in package_sources(spec).items() if "sys.modules[" in text] == []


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
