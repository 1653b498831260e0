"""The advice on `package` avoids work that would make the first `new` slow in a large project."""

from unittest.mock import patch

import pytest

from inboxgen.repository.application import import_names, settings
from tests.support.alembic_projects import write
from tests.support.repositories import Repository

SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nmigrations: none\nconsumers: [credit]\n"


@pytest.mark.parametrize(
    ("module", "function", "calls"),
    [
        pytest.param(import_names, "parse_or_empty", 1, id="a recurring import is parsed once"),
        pytest.param(import_names, "parent_package", 1, id="each directory is examined once"),
        pytest.param(settings, "detect_app", 0, id="sessions are not detected"),
    ],
)
def test_work_is_not_repeated_for_each_module(tmp_path, module, function, calls):
    services = {f"src/shop/service_{number}.py": "import sqlalchemy\n" for number in range(10)}
    write(tmp_path, {"requirements.txt": "sqlalchemy\n", "src/shop/__init__.py": "", **services})
    with patch.object(module, function, wraps=getattr(module, function)) as spy:
        answer = Repository(tmp_path).new(SPEC, "--dry-run")
    assert "set `package: src/shop/orders_inbox`" in answer.output
    assert spy.call_count == calls
