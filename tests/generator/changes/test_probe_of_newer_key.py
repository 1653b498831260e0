"""An older release's `probe` does not advise undoing a newer release's change of the key."""

import pytest

from tests.generator.changes.databases import except_on
from tests.generator.shared_tree import SharedTree
from tests.support.command_line import caller
from tests.support.generated import generated

WIDE = """\
inbox: orders
runtime: copy
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100), source: {type: ascii(40), backfill: shop}}
retention: 30d
consumers: [credit]
"""
NARROW = WIDE.replace(", source: {type: ascii(40), backfill: shop}", "")
KEEP = "/* If a newer release has changed the key, keep it"


@pytest.fixture
def fix_of(url, monkeypatch, capsys):
    def fix_of(spec, fault):
        findings = caller(monkeypatch, capsys)(generated(spec), url, "probe", "--json").data["findings"]
        (fix,) = (finding["mend"] for finding in findings if finding["fault"] == fault)
        return fix

    return fix_of


@except_on("mariadb")
def test_a_narrower_key_stays_for_its_contract_migration(tmp_path, url, fix_of):
    repository = SharedTree(tmp_path)
    repository.generate("--init-alembic", spec=WIDE)
    repository.generate(spec=NARROW)
    assert repository.alembic(url, "upgrade head").status == 0
    assert fix_of(WIDE, "other-key").startswith(KEEP)
    repository.generate("--settled")
    assert repository.alembic(url, "upgrade head").status == 0


@except_on("mariadb")
def test_a_key_that_a_wider_one_has_replaced_is_not_restored(tmp_path, url, fix_of):
    repository = SharedTree(tmp_path)
    repository.generate("--init-alembic", spec=NARROW)
    repository.generate(spec=WIDE)
    repository.generate("--settled")
    assert repository.alembic(url, "upgrade head").status == 0
    assert fix_of(NARROW, "key").startswith(KEEP)
