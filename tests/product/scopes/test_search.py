"""Run the search, on PostgreSQL with psycopg and asyncpg.

After each scenario, the test checks that:

- each acknowledged delivery has its marker, and each failed one has none;
- the database holds exactly the writes that the model in `model.py` predicts;
- no unrelated request raised, and no connection stays checked out.

A delivery may raise instead of committing, so the test also requires that 80% of those without a scripted failure are
acknowledged. The model follows the documented limits: for example, a thread with its own scope really commits. The
search has no batches or external handlers. It switches threads only between actions, so it cannot find a race inside
one call.

The slow tier runs 250 seeds. For a long run, give a range. Expect about 30 seeds a second:

    INBOXGEN_TEST_SCOPES_SEEDS=0-4999 .venv/bin/pytest -s tests/product/scopes

A failure prints each violation with its seeds, and shrinks the first seed's programs. `programs.py` explains the
actions.
"""

import os
from collections import Counter, defaultdict

import pytest

from tests.product.scopes.programs import random_scenario
from tests.product.scopes.shrinking import shrink

DEFAULT_SEEDS = "0-249"
PROGRESS_INTERVAL = 250  # Without any output, a long run looks like a hang.
MIN_ACKNOWLEDGED_SHARE = 0.8
# In a shorter run, such as that of one failing seed, the share is a matter of chance.
MIN_SEEDS_FOR_SHARE = 100


# Overlapping services end their savepoints out of order. The search judges what is stored after that.
@pytest.mark.filterwarnings("ignore:nested transaction already deassociated")
def test_no_scenario_loses_or_leaks_anything(run_scenario):
    first, _, last = os.environ.get("INBOXGEN_TEST_SCOPES_SEEDS", DEFAULT_SEEDS).partition("-")
    seeds = range(int(first), int(last or first) + 1)
    seeds_by_violation = defaultdict(list)
    refusals = Counter()
    acknowledged = 0
    for seed in seeds:
        if seed % PROGRESS_INTERVAL == 0:
            print(f"seed {seed}", flush=True)
        result = run_scenario(random_scenario(seed))
        for violation in sorted(result.violations):
            seeds_by_violation[violation].append(seed)
        refusals.update(result.refusals)
        acknowledged += result.acknowledged

    print(f"{len(seeds)} scenarios: {acknowledged} deliveries were acknowledged, and {refusals.total()} raised")
    for error, count in refusals.most_common():
        print(f"{count:5} {error}")
    if seeds_by_violation:
        reports = [report(violation, failing, run_scenario) for violation, failing in seeds_by_violation.items()]
        pytest.fail("\n\n".join(reports), pytrace=False)
    if len(seeds) >= MIN_SEEDS_FOR_SHARE:
        # An inbox that raised in every delivery would violate nothing.
        assert acknowledged / (acknowledged + refusals.total()) >= MIN_ACKNOWLEDGED_SHARE


def report(violation, seeds, run_scenario):
    smallest = shrink(random_scenario(seeds[0]), lambda scenario: violation in run_scenario(scenario).violations)
    return f"{violation}, with the seeds {seeds}\nSeed {seeds[0]} shrinks to: {smallest}"
