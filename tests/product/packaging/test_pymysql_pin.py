"""The manual's pin of PyMySQL lets aiomysql send a binary key."""

import re

from tests.support.pages import section
from tests.support.repositories import Repository

SPEC = """\
inbox: orders
runtime: none
api: async
dialects: [mariadb]
drivers: [aiomysql]
key: {message_id: uuid}
consumers: [credit]
"""


def test_aiomysql_detects_a_duplicate_uuid_with_the_documented_pin(shell, mariadb_url, tmp_path):
    text = section("databases.md", "MySQL and MariaDB")
    (pin,) = re.findall(r"pin\s+`(pymysql[^`]+)`", text)
    (version,) = re.findall(r"aiomysql (\d[\d.]+) cannot", text)
    assert Repository(tmp_path).new(SPEC, "--init-alembic").code == 0
    # CI's constraints name a newer PyMySQL.
    shell(f"env -u UV_CONSTRAINT uv pip install --target pinned aiomysql=={version} '{pin}'", tmp_path)

    url = mariadb_url.set(drivername="mariadb+aiomysql").render_as_string(hide_password=False)
    variables = {"PYTHONPATH": str(tmp_path / "pinned"), "DATABASE_URL": url, "ORDERS_INBOX_TEST_URL": url}
    # The generated test delivers one key twice, and requires one duplicate.
    assert "1 passed" in shell("alembic upgrade head && pytest -q tests", tmp_path, **variables)
