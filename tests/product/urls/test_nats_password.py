"""The advice for a NATS password that a URL cannot hold works on a server with such a password."""

import re

from tests.brokers.transport.nats import private_server
from tests.product.urls.programs import run
from tests.support.pages import snippets
from tests.support.repositories import Repository

PASSWORD = "zq7a/zq7b#zq7c@zq7d"
SPEC = "inbox: orders\ndialects: [sqlite]\napi: async\nconsumers: [credit]\nbroker: {kind: nats, client: nats-py%s}\n"
DATABASE = "sqlite+aiosqlite:///shop.db"
WORKER = f"BROKER_URL=$URL orders_inbox run credit --url {DATABASE} --startup-wait 0"


def test_following_the_advice_logs_in(tmp_path):
    repository = Repository(tmp_path)
    assert repository.new(SPEC % "", "--init-alembic").code == 0
    assert run(tmp_path, "DATABASE_URL=$URL alembic upgrade head", DATABASE)[0] == 0
    accounts = {"test": {"users": [{"user": "app", "password": PASSWORD}], "jetstream": "enabled"}}
    with private_server(accounts=accounts) as server:
        address = f"127.0.0.1:{server.port}"
        _, advice = run(tmp_path, WORKER, f"nats://app:{PASSWORD}@{address}")
        assert "zq7" not in advice
        assert "Percent-encode" not in advice
        assert "Remove the user and the password from the broker URL" in advice
        assert "`user` and `password` from connection_settings() in connection.py" in advice

        (setting,) = re.findall(r"Set `broker\.(.+?)` in the spec", advice)
        assert repository.new(SPEC % f", {setting}").code == 0
        assert "Authorization Violation" in run(tmp_path, WORKER, f"nats://{address}")[1]

        (module,) = tmp_path.rglob("orders_inbox/connection.py")
        (example,) = [text for text in snippets("other-brokers.md", "python") if "NATS_PASSWORD" in text]
        module.write_text(example)
        # Only a worker that has logged in can learn that its stream is missing.
        assert "no stream" in run(tmp_path, f"NATS_USER=app NATS_PASSWORD={PASSWORD} {WORKER}", f"nats://{address}")[1]
