"""Every way to deliver a message whose handler runs a service, with and without the runtime."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy import exc

from tests.runtime.caller.application import SPEC, Application, Setting
from tests.runtime.caller.modes import Caller, Claiming, Managed

NONE = "runtime: none\n"
UNDID = "also undid the work"


class Block(Caller):
    def deliver(self, handle):
        with self.app.session() as session:
            try:
                with self.app.block(session) as is_new:
                    handle(session)
            except self.package.AtomicityError:
                with suppress(exc.PendingRollbackError):  # The block may have aborted the transaction.
                    session.commit()
                raise
            session.commit()
        return is_new


def standalone_claiming(app):
    return Claiming(Application(app.observer, app.url.drivername, app.is_async, SPEC + NONE))


MODES = {
    "managed": Managed,
    "block": Block,
    "claim": Claiming,
    "standalone managed": lambda app: Managed(app, NONE),
    "standalone claim": standalone_claiming,
}


def mode_named(name, app):
    mode = MODES[name](app)
    mode.app.message = app.message
    return mode


def read(session):
    session.scalars(sa.select(Setting)).all()


def assert_fails(mode, handle, message=UNDID):
    with pytest.raises(mode.package.AtomicityError, match=message):
        mode.deliver(handle)
    assert mode.app.committed() == set()
