"""Each fault is created on a real database, reported by `probe`, and repaired by the suggested statement."""

from collections.abc import Callable
from typing import NamedTuple

import pytest

from tests.databases.probe.conftest import Probed
from tests.databases.probe.damage import DROP_FAMILY, EVERY, FAMILY, KEY, NO_CASE, SWALLOW, insert
from tests.support.command_line import Call
from tests.support.printed import printed_command


class Damage(NamedTuple):
    """How to damage an inbox, what probe should report, and what to run before the suggested fix."""

    faults: str
    statements: tuple[str, ...]
    reported: str = ""
    before: tuple[str, ...] = ()
    engines: tuple[str, ...] = ("postgresql",)


OLD = "'old', 'credit', '2020-01-01 00:00:00'"
TWICE = insert("", "'a', 'credit', '2040-01-01 00:00:00'")
DROP = f"DROP INDEX {KEY}"
DAMAGES = (
    Damage("key", (DROP,), "but has none", engines=("postgresql", "sqlite")),
    Damage("key", (DROP_FAMILY,), "but has none", engines=FAMILY),
    Damage(
        "key",
        (DROP, f"CREATE INDEX {KEY} ON inbox (message_id, consumer)"),
        f"CREATE INDEX {KEY}",
        engines=("postgresql", "sqlite"),
    ),
    Damage(
        "key",
        (DROP_FAMILY, f"CREATE INDEX {KEY} ON inbox (message_id, consumer)"),
        f"but has INDEX {KEY} (message_id, consumer)",
        engines=FAMILY,
    ),
    Damage(
        "key",
        (DROP_FAMILY, f"CREATE UNIQUE INDEX {KEY} ON inbox (message_id(10), consumer)"),
        f"but has UNIQUE {KEY} (message_id(10), consumer)",
        engines=FAMILY,
    ),
    Damage("key", (DROP, f"CREATE UNIQUE INDEX {KEY} ON inbox (message_id, consumer) WHERE id > 0"), "WHERE"),
    Damage(
        "key",
        (DROP, f"ALTER TABLE inbox ADD CONSTRAINT {KEY} UNIQUE (message_id, consumer) DEFERRABLE"),
        "DEFERRABLE",
    ),
    Damage(
        "key",
        (
            DROP,
            TWICE,
            TWICE,
            f"DO $$ BEGIN CREATE UNIQUE INDEX {KEY} ON inbox (message_id, consumer) WHERE id < 0;"
            f" UPDATE pg_index SET indisvalid = false WHERE indexrelid = '{KEY}'::regclass; END $$",
        ),
        "INVALID",
        ("DELETE FROM inbox",),
    ),
    Damage("collation", (NO_CASE, "ALTER TABLE inbox ALTER message_id TYPE VARCHAR(100) COLLATE no_case")),
    Damage(
        "collation",
        ("ALTER TABLE inbox MODIFY message_id VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL",),
        "the collation of inbox.message_id treats different values as equal",
        engines=FAMILY,
    ),
    Damage(
        "other-key",
        ("CREATE UNIQUE INDEX uq ON inbox (message_id)", "CREATE UNIQUE INDEX uq2 ON inbox (consumer)"),
        "uq",
        engines=EVERY,
    ),
    Damage(
        "diversion",
        (SWALLOW, "CREATE TRIGGER quiet BEFORE INSERT ON inbox FOR EACH ROW EXECUTE FUNCTION swallow()"),
        "has the trigger quiet",
    ),
    Damage("diversion", ("CREATE RULE quiet AS ON INSERT TO inbox DO INSTEAD NOTHING",), "has the rule quiet"),
    Damage(
        "diversion",
        ("CREATE TRIGGER quiet BEFORE INSERT ON inbox BEGIN SELECT RAISE(IGNORE); END",),
        "quiet",
        engines=("sqlite",),
    ),
    Damage("unlogged", ("ALTER TABLE inbox SET UNLOGGED",)),
    Damage("engine", ("ALTER TABLE inbox ENGINE=MEMORY",), "MEMORY", engines=FAMILY),
    Damage("engine", ("ALTER TABLE inbox ADD SYSTEM VERSIONING",), "SYSTEM VERSIONED", engines=("mariadb",)),
    Damage("other-key", ('ALTER TABLE inbox ADD CONSTRAINT "Old key" UNIQUE (message_id)',), "Old key"),
    Damage("other-key", ("ALTER TABLE inbox ADD EXCLUDE (message_id WITH =)",)),
    Damage("old-markers", (insert("", OLD),), "2020-01-01", engines=EVERY),
    Damage(
        "unfinished",
        (insert(", state, leased_until", "'a', 'park', '2040-01-01 00:00:00', 'in progress', '2020-01-01 00:00:00'"),),
        "consumer park has expired leases, 1 in all",
        engines=EVERY,
    ),
)


def follow(probed: Probed, call: Call, fix: str) -> None:
    """Run a fix, which is either SQL or one of the package's commands."""
    if "python -m" in fix:
        _python, _flag, _module, *arguments = printed_command(fix, "python -m").split()
        call(probed.package, probed.owner.url, *arguments)
    else:
        probed.apply(fix)


@pytest.mark.parametrize(
    ("on", "damage"),
    [
        pytest.param(on, damage, id=f"{on} {damage.faults} {number}")
        for number, damage in enumerate(DAMAGES)
        for on in damage.engines
    ],
)
def test_each_fault_is_reported_and_fixed(
    probed_on: Callable[[str], Probed], call: Call, on: str, damage: Damage
) -> None:
    probed = probed_on(on)
    baseline = probed.baseline
    probed.run(*damage.statements)
    try:
        answer = probed.ask()
        found = [finding for finding in answer.data["findings"] if finding not in baseline.data["findings"]]
        assert {finding["fault"] for finding in found} == set(damage.faults.split())
        assert damage.reported in found[0]["found"] and not answer.ok
        assert all(finding["why"] for finding in found)
    finally:
        probed.run(*damage.before)
        for finding in found:
            follow(probed, call, finding["mend"])
    repaired = probed.ask()
    probed.run("DELETE FROM inbox")
    assert repaired == baseline


def test_a_claim_that_is_retried_needs_its_redelivery(probed_on: Callable[[str], Probed], call: Call) -> None:
    probed = probed_on("sqlite")
    probed.run(insert(", state, attempt, leased_until", "'a', 'retry', '2040-01-01', 'in progress', 1, '2020-01-01'"))
    (finding,) = probed.ask().data["findings"]
    follow(probed, call, finding["mend"])
    remaining = probed.ask().data["findings"]
    probed.run("DELETE FROM inbox")
    assert remaining == [finding]
    assert "redeliver the messages that remain" in finding["mend"]
