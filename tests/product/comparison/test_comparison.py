"""Run the comparison. CONTRIBUTING.md explains how to add a program or a release.

A run that is right with the previous release must be right with the checkout, and one that raises must not lose.
`verdicts.py` defines those outcomes, and `exceptions.py` lists the deliberate changes.

By default, that release repeats only the runs that are not right with the checkout, because no other run can have
become worse. INBOXGEN_TEST_PROGRAMS is a pattern for names, such as `.` for all. It runs those programs in every
variant with both releases, and prints a table of the outcomes.
"""

import os
import re
from contextlib import nullcontext

import pytest

from tests.product.comparison.exceptions import BREAKS, LIMITS
from tests.product.comparison.packages import APIS, CHECKOUT, DIALECTS, MODES
from tests.product.comparison.processes import results_of
from tests.product.comparison.verdicts import regressions, table
from tests.support.generated import ROOT
from tests.support.releases import PREVIOUS
from tests.support.servers import mysql_database, postgresql_database

NAME_PATTERN = os.environ.get("INBOXGEN_TEST_PROGRAMS", "")

EVERY_VARIANT = [f"{mode}.{api}" for mode in MODES for api in APIS]
# On MySQL and SQLite, a program runs in each mode once. Each API has `claim`, `consume` and both packages.
VARIANTS = {
    "postgresql": EVERY_VARIANT,
    "mysql": [
        "standalone.consume.sync",
        "runtime.claim.sync",
        "standalone.claim.async",
        "runtime.consume.async",
        "runtime.block.async",
    ],
    "sqlite": [
        "standalone.claim.sync",
        "runtime.consume.sync",
        "runtime.block.sync",
        "standalone.consume.async",
        "runtime.claim.async",
    ],
}


@pytest.mark.parametrize("dialect", DIALECTS)
def test_no_program_does_worse_than_with_the_previous_release(dialect, request, tmp_path):
    url = request.getfixturevalue(f"{dialect}_url")  # This skips the test if the server is missing.
    variants = EVERY_VARIANT if NAME_PATTERN else VARIANTS[dialect]

    def run_with(release, skipped=()):
        with empty_database(url, tmp_path / f"{release}.sqlite") as database:
            return results_of(release, database, NAME_PATTERN, variants, skipped, tmp_path)

    current = run_with(CHECKOUT)
    assert current or NAME_PATTERN
    # Nothing is better than a right run, so only the table needs the release's results for those.
    right = [run for run, result in current.items() if result.outcome == "right"]
    released = run_with(PREVIOUS, skipped=() if NAME_PATTERN else right)
    if NAME_PATTERN:
        print(f"\n{dialect}\n{table({PREVIOUS: released, CHECKOUT: current})}")

    raising = [run for run, result in current.items() if result.outcome == "raises"]
    newly_raising = [run for run in raising if released[run].outcome == "right"]
    broken = {run for run in newly_raising if any(re.match(entry.runs, " ".join(run)) for entry in BREAKS)}
    compared = {run: result for run, result in current.items() if run not in broken}
    problems = [
        f"{change.program}: {change.old} with {PREVIOUS}, but now {change.new} ({', '.join(worse)})\n"
        f"    {current[change.program, worse[0]].explanation}"
        for change, worse in regressions(released, compared).items()
    ]
    # Without this, a fault that the checkout has fixed could return unnoticed until the next release.
    losses = {" ".join(run): result.explanation for run, result in current.items() if result.outcome == "loses"}
    problems += [
        f"{run}: loses, and LIMITS has no entry for that\n    {explanation}"
        for run, explanation in losses.items()
        if not any(re.match(limit.runs, run) for limit in LIMITS)
    ]
    if dialect == "postgresql" and not NAME_PATTERN:  # Every listed program runs there.
        unused = [limit for limit in LIMITS if not any(re.match(limit.runs, run) for run in losses)]
        unused += [entry for entry in BREAKS if not any(re.match(entry.runs, " ".join(run)) for run in broken)]
        problems += [f"no longer needed: {entry}" for entry in unused]
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)


def empty_database(server, sqlite_file):
    if server.get_backend_name() == "sqlite":
        return nullcontext(server.set(database=str(sqlite_file)))
    return postgresql_database() if server.get_backend_name() == "postgresql" else mysql_database()


@pytest.mark.parametrize(("page", "quotation"), [(limit.page, limit.quotation) for limit in LIMITS])
def test_each_limit_is_in_the_manual(page, quotation):
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    assert quotation in " ".join(text.split())
