"""SQL Server ignores trailing zero bytes, so only ids of one length may end with them."""

from uuid import uuid4

import pytest
from sqlalchemy.orm import sessionmaker

from inboxgen.targets.package.samples import samples
from tests.databases.scaling.service import inbox_of
from tests.support.generated import generated
from tests.support.repositories import Repository

FIXED = "{type: bytes(16), fixed_length: true}"


def spec(column):
    return f"inbox: orders\nruntime: copy\ndialects: [mssql]\nkey: {{message_id: {column}}}\nconsumers: [credit]\n"


def test_the_fix_in_the_warning_needs_no_migration(tmp_path):
    repository = Repository(tmp_path)
    warning = repository.new(spec("bytes(16)"), "--init-alembic").output
    assert FIXED in warning and "`ascii(32)`" in warning
    assert repository.new(spec(FIXED)).code == 0
    assert len(list(tmp_path.glob("migrations/versions/*.py"))) == 1
    assert "fixed_bytes(" in (tmp_path / "orders_inbox/key.py").read_text()


def test_an_id_of_fixed_length_can_end_with_zero_bytes(new_bench, driver):
    package = generated(spec(FIXED))
    engine = new_bench(driver, package).connect()
    key = package.MessageKey(message_id=b"\xff" + bytes(15))
    results = [package.runtime.consume(sessionmaker(engine), "credit", key, None, lambda *_: None) for _ in range(2)]
    engine.dispose()
    assert [result.outcome.name for result in results] == ["PROCESSED", "DUPLICATE"]


@pytest.mark.parametrize("length", [15, 17])
def test_other_lengths_are_rejected(length):
    with pytest.raises(ValueError, match=f"exactly 16 bytes, got {length}"):
        generated(spec(FIXED)).MessageKey(message_id=b"a" * length)


@pytest.mark.parametrize("length", [16, 32, 64])
def test_the_keys_of_the_live_probe_have_the_fixed_length(length):
    (argument,) = samples(inbox_of(spec(FIXED.replace("16", str(length)))))
    assert len(eval(argument.removeprefix("message_id="), {"message": uuid4()})) == length


@pytest.mark.parametrize(("settings", "code"), [("type: ascii(16)", "E206"), ("type: bytes(16), backfill: a", "E330")])
def test_invalid_settings(tmp_path, settings, code):
    assert code in Repository(tmp_path).new(spec(f"{{{settings}, fixed_length: true}}")).output
