"""A worker on pg8000 survives a string that the driver cannot encode."""

import pytest

from tests.runtime.guards.pg8000_errors import HALF_AN_EMOJI
from tests.runtime.worker.harness import QUICK, Harness
from tests.runtime.worker.specs import LOOP_SPEC
from tests.support import shop
from tests.support.command_line import command_engine
from tests.support.databases import database
from tests.support.generated import generated


@pytest.mark.tier("slow")
@pytest.mark.usefixtures("postgresql_url")  # skips the test if there is no server
def test_bad_message_is_dead_lettered_and_the_next_takes_effect_once(tmp_path):
    pytest.importorskip("pg8000")
    package = generated(LOOP_SPEC + "dead_letters: {max_failures: 2}\n", changes=QUICK)

    def handle(session, message):
        session.execute(shop.credit(HALF_AN_EMOJI if message["id"] == "bad" else message["id"]))

    with database("postgresql", package, tmp_path) as observer:
        engine = command_engine(package, observer.url.set(drivername="postgresql+pg8000"), concurrency=1)
        worker = Harness(package, engine)
        worker.module("handlers.credit").handle = handle
        for name in ("bad", "good", "good", "last"):
            worker.send(name)
        with worker.running("credit", holds=True):
            worker.wait_for("acknowledge", "bad")
            worker.wait_for("acknowledge", "last")
        engine.dispose()

        assert sorted(worker.settled("acknowledge")) == ["bad", "good", "good", "last"]
        assert [shop.count_credits(observer, name) for name in ("good", "last")] == [1, 1]
        with observer.connect() as connection:
            letter = connection.execute(worker.module("dead_letters").LETTERS.table.select()).one()
        assert letter.error_class.endswith("UnicodeEncodeError")
        assert letter.state == "dead"
