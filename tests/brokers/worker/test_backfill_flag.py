"""`run --backfill` is offered only where it has an effect, and accepted everywhere."""

from argparse import ArgumentParser
from importlib import import_module

import pytest

from tests.brokers.worker.specs import DELIVERIES_SPEC
from tests.support.generated import generated

RABBITMQ = DELIVERIES_SPEC.replace(
    "{kind: azure-service-bus, client: azure-servicebus}", "{kind: rabbitmq, client: pika}"
)


@pytest.mark.parametrize(
    ("spec", "is_offered"), [(DELIVERIES_SPEC, True), (RABBITMQ, False)], ids=["service-bus", "rabbitmq"]
)
def test_the_help_lists_backfill_only_if_the_broker_has_timestamps(spec, is_offered):
    parser = ArgumentParser()
    import_module(f"{generated(spec).__name__}.operations.run").COMMAND.add_arguments(parser)
    assert ("--backfill" in parser.format_help()) is is_offered
    assert parser.parse_args(["credit", "--backfill"]).backfill
    assert not parser.parse_args(["credit"]).backfill
