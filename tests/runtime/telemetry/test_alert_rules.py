"""Prometheus evaluates the alert rules of docs/operations.md."""

import json
import re
from pathlib import Path

from tests.runtime.operations.tools import run_tool

PAGE = Path(__file__).parents[3] / "docs/operations.md"
PER_MINUTE = {
    "healthy": {"processed": 100, "failed": 1, "transient": 5},
    "idle": {"processed": 0, "failed": 0},
    "broken": {"processed": 90, "failed": 10, "ignored": 1000},
    "waiting": {"transient": 5},
}
FIRING = {"InboxFailureRate": "broken", "InboxDatabaseErrors": "waiting"}


def test_only_failing_consumers_raise_an_alert(tmp_path):
    (rules,) = re.findall(r"```yaml\n(groups:.*?)```", PAGE.read_text(), re.DOTALL)
    (tmp_path / "rules.yaml").write_text(rules)
    series = [
        {"series": f'inbox_messages_total{{consumer="{consumer}",outcome="{outcome}"}}', "values": f"0+{step}x10"}
        for consumer, outcomes in PER_MINUTE.items()
        for outcome, step in outcomes.items()
    ]
    samples = [
        {"labels": f'ALERTS{{alertname="{alert}",alertstate="firing",consumer="{consumer}"}}', "value": 1}
        for alert, consumer in FIRING.items()
    ]
    query = {"expr": "ALERTS", "eval_time": "10m", "exp_samples": samples}
    case = {"interval": "1m", "input_series": series, "promql_expr_test": [query]}
    file = tmp_path / "test.yaml"
    file.write_text(json.dumps({"rule_files": ["rules.yaml"], "tests": [case]}))
    run_tool("promtool", "test", "rules", file)
