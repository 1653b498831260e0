"""Run the state machines.

The machine runs one synchronous worker at a time, and has no tenants or rows from earlier releases.

A seed runs about 200 steps, which are the same each time for a given Hypothesis version. The slow tier runs a
third of one seed per database. For a long run, give a range:

    INBOXGEN_TEST_LIFECYCLE_SEEDS=0-499 .venv/bin/pytest -s tests/product/lifecycle/test_machine.py -k postgresql

A failure prints its seed and steps. Rerun that seed with `INBOXGEN_TEST_LIFECYCLE_SHRINK=1` to shorten the steps, and
add them to `test_scenarios.py`.
"""

import os
from collections import Counter

import hypothesis
import pytest
from hypothesis import HealthCheck, Phase
from hypothesis.stateful import run_state_machine_as_test

from tests.product.lifecycle.consent import ReplayConsent
from tests.product.lifecycle.machine import Lifecycle
from tests.support.matrix import FULL_MATRIX

DEFAULT_SEEDS = {"sqlite": "1", "postgresql": "2", "mariadb": "3"}
IS_LONG_RUN = FULL_MATRIX or "INBOXGEN_TEST_LIFECYCLE_SEEDS" in os.environ
# After ten examples, Hypothesis mostly mutates earlier ones. Many short runs reach more states than one long run.
EXAMPLES_PER_SEED = 9
STEPS_PER_EXAMPLE = 25


def test_the_generated_package_agrees_with_the_model(engine):
    run_seeds(Lifecycle, engine, short_examples=3)


@pytest.mark.parametrize("engine", ["sqlite"], indirect=True)  # test_consent.py runs its queries on the servers
def test_no_replay_repeats_an_effect_without_consent(engine):
    run_seeds(ReplayConsent, engine, short_examples=5)


def run_seeds(machine, engine, short_examples):
    examples = EXAMPLES_PER_SEED if IS_LONG_RUN else short_examples
    first, _, last = os.environ.get("INBOXGEN_TEST_LIFECYCLE_SEEDS", DEFAULT_SEEDS[engine.name]).partition("-")
    totals = Counter()
    for seed in range(int(first), int(last or first) + 1):
        print(f"{engine.name}: seed {seed}")
        run_machine(machine, engine, seed, examples, totals)
    print(f"{engine.name}: {dict(totals)}")
    assert totals["handler calls"] > 0


def run_machine(machine, engine, seed, examples, totals):
    shrinks = os.environ.get("INBOXGEN_TEST_LIFECYCLE_SHRINK") == "1"
    settings = hypothesis.settings(
        max_examples=examples,
        stateful_step_count=STEPS_PER_EXAMPLE,
        phases=[Phase.generate, Phase.shrink] if shrinks else [Phase.generate],
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(hypothesis.seed(seed)(lambda: machine(engine, totals)), settings=settings)
