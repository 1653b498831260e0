"""An installation of OpenTelemetry that cannot be imported does not stop the inbox."""

import sys
from types import ModuleType

from inboxgen.runtime.telemetry.telemetry import Telemetry
from tests.support.generated import generated


def test_a_missing_dependency_is_logged_but_a_missing_module_is_not(tmp_path, monkeypatch, caplog):
    classifier = generated().runtime.INBOX.classifier
    (tmp_path / "trace.py").write_text("import uninstalled_dependency\n")
    broken = ModuleType("opentelemetry")
    broken.__path__ = [str(tmp_path)]
    monkeypatch.setitem(sys.modules, "opentelemetry", broken)
    for name in ("trace", "metrics"):
        monkeypatch.delitem(sys.modules, f"opentelemetry.{name}", raising=False)
    telemetry = Telemetry(logger="broken", meter="broken", classifier=classifier)
    assert (telemetry.trace, telemetry.metrics) == (None, None)
    assert caplog.messages == [
        "OpenTelemetry is installed but cannot be imported: No module named 'uninstalled_dependency'"
    ]
