"""Select the suite's tests by name, and write the result of each to a file."""

import json
import re
from pathlib import Path

import pytest

# The suite appends the dialect, the driver and the server's version to the name of a class.
_BACKEND = re.compile(r"_[a-z]+\+\w+(?=::)")
_results = {}


def pytest_addoption(parser):
    parser.addoption("--results", type=Path, help="the JSON file to write")
    parser.addoption("--only", type=Path, help="a JSON file with the names of the tests to run")


@pytest.hookimpl(trylast=True)  # SQLAlchemy's plugin replaces the items.
def pytest_collection_modifyitems(config, items):
    if config.option.only:
        names = set(json.loads(config.option.only.read_text()))
        items[:] = [item for item in items if name_of(item.nodeid) in names]


def pytest_runtest_logreport(report):
    result = _results.setdefault(name_of(report.nodeid), {"passed": False, "error": "", "claims": 0})
    result.update(report.user_properties)
    result["error"] += report.longreprtext if report.failed else ""
    result["passed"] = not result["error"] and (result["passed"] or (report.when == "call" and report.passed))


def pytest_sessionfinish(session):
    session.config.option.results.write_text(json.dumps(_results))


def name_of(nodeid):
    """Return a name such as `SequenceTest::test_insert_roundtrip`, which is the same on every database."""
    return _BACKEND.sub("", nodeid.partition("::")[2], count=1)
