"""`run --backfill` exists only where it has an effect."""

from argparse import ArgumentParser
from importlib import import_module

import pytest

from tests.runtime.worker.specs import DELIVERIES_SPEC
from tests.support.generated import generated

RABBITMQ = DELIVERIES_SPEC.replace(
    "{kind: azure-service-bus, client: azure-servicebus}", "{kind: rabbitmq, client: pika}"
)


@pytest.mark.parametrize(
    ("spec", "is_offered"), [(DELIVERIES_SPEC, True), (RABBITMQ, False)], ids=["service-bus", "rabbitmq"]
)
def test_backfill_is_an_option_only_if_the_broker_has_timestamps(spec, is_offered):
    parser = ArgumentParser()
    import_module(f"{generated(spec).__name__}.operations.run").COMMAND.add_arguments(parser)
    assert ("--backfill" in parser.format_help()) is is_offered
    options, unknown = parser.parse_known_args(["credit", "--backfill"])
    assert (options.backfill, unknown) == ((True, []) if is_offered else (False, ["--backfill"]))
    assert not parser.parse_args(["credit"]).backfill
