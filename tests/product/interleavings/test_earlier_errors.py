"""A dead letter does not show an error as the result of an attempt that began after that error.

An operator decides by that error whether to repeat an external call. Each schedule must therefore leave these true:

1. An attempt that was counted in advance, or replayed, has erased any error from before the race.
2. `list` shows NotApplied only if no attempt has reached the provider, also one that erases nothing.
3. `replay ID --not-done` repeats no call for an id that `list --error NotApplied` prints.
4. While the claim has a lease, `list` shows no error but that of the attempt that began last.
"""

from functools import cache, partial
from importlib import import_module

import pytest
from sqlalchemy.orm import sessionmaker

from tests.product.interleavings.broker import Copy, Message
from tests.product.interleavings.conftest import on_levels
from tests.product.interleavings.explorer.access import PRIVATE
from tests.product.interleavings.explorer.run import Race, in_turn
from tests.product.interleavings.operations import OperatedShop
from tests.product.lifecycle.releases import import_as
from tests.support.releases import recorded, released_tree

MAIL = Message("mail")
OTHER_BYTES = Message("mail", cents=2)
# Dead letters are written at one isolation level, whatever the engine's is.
LEVELS = [("postgresql", "READ COMMITTED"), ("mysql", "REPEATABLE READ")]
EARLIER_ERROR = "from before the race"
REFUSED = object()  # The provider refuses the connection, so the handler raises its package's NotApplied.


@cache
def import_release_020():
    import_as("shop_020", released_tree(recorded("0.20", "shop_worker")), "orders_inbox")
    return "shop_020"


# The names that release 0.20 has for the modules that an operator uses.
MODULES_OF_020 = {
    "_core.cli.command": "_core.commands.command",
    "_core.consume.own_work_sync": "_core.sync.maintenance",
}


class WatchedShop(OperatedShop):
    """It records which attempts begin, and can run an actor with release 0.20, which erases no error."""

    def __init__(self, database):
        self._package_020 = import_release_020()
        super().__init__(database)
        import_module(f"{self._package_020}.handlers.mail").handle = partial(self._call_provider, "mail")
        self._must_have_erased = False
        self._latest_error = None  # The name of the class that the latest attempt raises.
        self.letter = None
        self.waiting_copy = None

    def module(self, name):
        if getattr(self.current, "is_020", False):
            return import_module(f"{self._package_020}.{MODULES_OF_020.get(name, name)}")
        return super().module(name)

    def fail_before_the_race(self, error, *, is_dead):
        """Leave a dead letter with this error. Unless it is dead, the broker still has the message."""
        self.waiting_copy = Copy(MAIL, {"message_id": MAIL.id})
        self.unacknowledged.append(self.waiting_copy)
        self.current.error = error
        self.deliver(self.engine, [self.waiting_copy])
        self.current.error = None
        self.calls.clear()
        letters = self.tables["shop_dead_letters"]
        values = {"error": EARLIER_ERROR}
        if is_dead:
            values |= {"state": "dead", "reason": "expired" if error is REFUSED else "parked"}
            self.unacknowledged.clear()
            self.acknowledged.append(MAIL)
        with self.engine.begin() as connection:
            connection.execute(letters.update().values(values))
        (letter,) = self.read(letters)
        assert letter.error_class.endswith("NotApplied" if error is REFUSED else error.__name__)
        self.letter = str(letter.id)

    def retry(self, error=None):
        def work(actor):
            self.current.actor, self.current.error = actor, error
            self.deliver(actor.engine, [self.waiting_copy])

        return work

    def erasing(self, work):
        """Return the same work, whose attempt must erase the error."""
        return self._with_flag("erases", work)

    def on_020(self, build_work):
        """Return the work that `build_work` returns, with the code of release 0.20."""
        self.current.is_020 = True
        work = build_work()
        self.current.is_020 = False
        return self._with_flag("is_020", work)

    def check(self):
        if self._must_have_erased:
            errors = [letter.error for letter in self.read(self.tables["shop_dead_letters"])]
            assert EARLIER_ERROR not in errors, "an attempt began without erasing the earlier error"
        self.expire_leases(self.engine)
        self._check_listed_errors()
        self.redeliver()
        self._check_listed_errors()
        for row in self._run("dead-letters", "list", "--error", "NotApplied", "--json").data:
            self._run("dead-letters", "replay", str(row["id"]), "--not-done")
        super().check()

    def _check_listed_errors(self):
        classes = [row["error_class"] or "" for row in self._run("dead-letters", "list", "--json").data]
        is_not_applied = any(name.endswith(".NotApplied") for name in classes)
        assert not (is_not_applied and self.calls), "`list` shows NotApplied after a call"
        if any(marker.leased_until for marker in self.read(self.tables["inbox"])):
            shown = {name.rpartition(".")[2] for name in classes if name}
            assert shown <= {self._latest_error}, "`list` shows the error of an earlier attempt"

    def _run(self, *arguments):
        command_line = self.module("__main__").COMMAND_LINE
        options = self.parse(arguments)
        return command_line.commands[options.command].run(sessionmaker(self.engine), options)

    def _with_flag(self, name, work):
        def flagged(actor):
            setattr(self.current, name, True)
            try:
                work(actor)
            finally:
                setattr(self.current, name, False)

        return flagged

    def _call_provider(self, consumer, paid, claim):
        self._must_have_erased |= getattr(self.current, "erases", False)
        error = getattr(self.current, "error", None)
        self._latest_error = getattr(error, "__name__", None)
        if error is REFUSED:
            self._pause("find the provider down", PRIVATE)
            raise self.module("external").NotApplied("connection refused")
        super()._call_provider(consumer, paid, claim)


def actor_named(name, shop):
    if name == "drop":
        shop.give_up(MAIL)
    if name == "other bytes":  # Only one of the two bodies is applied.
        shop.give_up(MAIL)
        shop.give_up(OTHER_BYTES)
    replay = partial(shop.careful_operator, "dead-letters", "replay", shop.letter, "--not-done")
    builders = {
        "retry": lambda: shop.erasing(shop.retry()),
        "refused retry": lambda: shop.erasing(shop.retry(REFUSED)),
        "retry on 0.20": lambda: shop.on_020(shop.retry),
        "copy": lambda: shop.worker(MAIL),
        "refused copy": lambda: shop.worker(MAIL, error=REFUSED),
        "failing copy": lambda: shop.worker(MAIL, error=LookupError),
        "copy on 0.20": lambda: shop.on_020(lambda: shop.worker(MAIL, error=TimeoutError)),
        "other bytes": lambda: shop.worker(OTHER_BYTES),
        "replay": lambda: shop.erasing(replay()),
        "failing replay": lambda: shop.erasing(replay(error=LookupError)),
        "refused replay": lambda: shop.erasing(replay(error=REFUSED)),
        "replay on 0.20": lambda: shop.on_020(replay),
        # A filter makes it lock the dead letter before the claim.
        "drop": lambda: shop.operator("dead-letters", "drop", "--consumer", "mail", "--yes"),
        "sweep": lambda: in_turn(shop.clock(), shop.operator("sweep")),
    }
    return builders[name]()


# The first attempt's error, and whether its dead letter is dead.
STARTS = {"retrying": (REFUSED, False), "expired": (REFUSED, True), "parked": (TimeoutError, True)}
RACES = [
    *(("retrying", "retry", other) for other in ("refused copy", "copy on 0.20", "drop", "sweep")),
    *(("retrying", "refused retry", other) for other in ("copy", "other bytes")),
    *(("retrying", "retry on 0.20", other) for other in ("refused copy", "sweep")),
    *(("expired", "replay", other) for other in ("refused replay", "copy on 0.20", "drop", "sweep")),
    *(("expired", "refused replay", other) for other in ("copy", "other bytes", "replay on 0.20")),
    *(("parked", "replay", other) for other in ("refused replay", "drop")),
    ("retrying", "failing copy", "refused retry"),
    ("parked", "failing replay", "copy"),
]


def scenario_of(start, *names):
    def scenario(database):
        shop = WatchedShop(database)
        error, is_dead = STARTS[start]
        shop.fail_before_the_race(error, is_dead=is_dead)
        return Race({name: actor_named(name, shop) for name in names}, shop.check)

    return scenario


@pytest.mark.parametrize("race", RACES, ids=", ".join)
@on_levels(LEVELS)
def test_no_earlier_error_is_shown(explore, race):
    explore(scenario_of(*race))


@pytest.mark.parametrize(
    "race",
    [
        ("retrying", "retry", "refused copy"),
        ("retrying", "refused retry", "copy"),
        ("retrying", "retry on 0.20", "sweep"),
        ("expired", "replay", "refused replay"),
        ("expired", "refused replay", "replay on 0.20"),
        ("parked", "replay", "drop"),
    ],
    ids=", ".join,
)
@on_levels([("sqlite", "wal")])
def test_no_earlier_error_is_shown_on_sqlite(explore, race):
    explore(scenario_of(*race))
