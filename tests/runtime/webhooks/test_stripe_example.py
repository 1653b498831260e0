"""The Stripe example runs as its instructions say."""

import os
import subprocess
import sys

import pytest

from tests.support.generated import ROOT

EXPECTED = """\
invoice.paid: 204
invoice.paid again: 204
charge.refunded: 204
customer.created, which is ignored: 204
payout.paid, which the spec does not list: 422
invoice.paid with a wrong signature: 401
ledger: [('ch_1', -500), ('il_1', 1500), ('il_2', 499)]
"""


def test_example_on_postgresql(postgresql_url):
    for library in ("fastapi", "httpx", "stripe"):
        pytest.importorskip(library)
    url = postgresql_url.set(drivername="postgresql+psycopg").render_as_string(hide_password=False)
    command = [sys.executable, ROOT / "examples" / "stripe_service" / "run.py"]
    result = subprocess.run(command, env=os.environ | {"DATABASE_URL": url}, capture_output=True, text=True)
    assert (result.returncode, result.stdout) == (0, EXPECTED), result.stderr
