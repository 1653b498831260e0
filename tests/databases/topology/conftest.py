import pytest

from tests.databases.topology.workload import SPEC, Workload
from tests.support.command_line import caller
from tests.support.generated import generated


@pytest.fixture
def workload(monkeypatch):
    workload = Workload(monkeypatch)
    yield workload
    for engine in workload.engines:
        engine.dispose()


@pytest.fixture
def probe(monkeypatch, capsys):
    """Run `probe --json`, and return its report with the exit code and the fixes."""

    def run(url, *arguments):
        answer = caller(monkeypatch, capsys)(generated(SPEC), url, "probe", "--json", *arguments)
        report = answer.data | {"code": answer.code}
        report["fixes"] = [entry["mend"] for entry in report["findings"] + report["warnings"]]
        for group in ("findings", "warnings"):
            report[group] = [f"{entry['fault']}: {entry['found']}" for entry in report[group]]
        return report

    return run
