"""Neon turns `fsync` off by design. A private server imitates it, because the setting applies to a whole server."""

from collections.abc import Callable
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest

from tests.databases.topology.private_servers import PostgreSQL
from tests.databases.topology.workload import SPEC, create_tables
from tests.support.repositories import Repository

NEON = f"--neon.timeline_id={uuid4().hex}"


@pytest.mark.parametrize(
    ("options", "settings"),
    [
        ((), ["fsync"]),
        (("--neon.timeline_id=",), ["fsync"]),
        ((NEON,), []),
        ((NEON, "--synchronous_commit=off"), ["synchronous_commit"]),
    ],
    ids=["ordinary", "empty timeline", "neon", "neon with asynchronous commits"],
)
def test_only_fsync_is_accepted_and_only_on_neon(
    options: tuple[str, ...], settings: list[str], probe: Callable[..., Any], tmp_path: Path
) -> None:
    (tmp_path / "orders.yaml").write_text(SPEC)
    with PostgreSQL() as server:
        server.create()
        server.start("--fsync=off", "--lock_timeout=5s", *options)
        create_tables(server)
        report = probe(server.url())
        answer = Repository(tmp_path).inboxgen("verify", "orders.yaml", "--url", server.url().render_as_string())

    expected = [f"durability: {setting} is off" for setting in settings]
    assert report["findings"] == expected
    assert [line.partition("[V701]: ")[2] for line in answer.output.splitlines() if "[V701]" in line] == expected
    assert report["code"] == answer.code == len(expected)
