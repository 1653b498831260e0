"""The generated test passes on a partitioned or distributed inbox, without a lock timeout on the role."""

import pytest

from tests.databases.scaling.citus import sql
from tests.databases.scaling.service import ONE_CONSUMER, spec
from tests.product.examples.concurrency_test_runner import migrate, run_concurrency_test
from tests.support.repositories import Repository


@pytest.mark.parametrize("transaction", ["managed", "caller"])
def test_the_race_ends_and_a_duplicate_needs_its_marker(url, layout, transaction, tmp_path):
    repository = Repository(tmp_path)
    assert repository.new(spec(layout, rest=f"{ONE_CONSUMER}transaction: {transaction}\n"), "--init-alembic").code == 0
    migrate(tmp_path, url)
    sql(url, f"ALTER DATABASE {url.database} RESET lock_timeout")
    # The other checks need the user's handler. A hang ends the run.
    options = ("-o", "faulthandler_timeout=90", "-o", "faulthandler_exit_on_timeout=true")
    checks = "(second or concurrent or a_duplicate_requires_a_stored_marker)"
    completed = run_concurrency_test(repository.inbox(), tmp_path, url, *options, only=checks)
    assert completed.returncode == 0, completed.stdout + completed.stderr
    assert "skipped" not in completed.stdout
