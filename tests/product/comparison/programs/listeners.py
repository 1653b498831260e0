"""Services that a session's listener runs."""

from contextlib import suppress
from functools import partial

import sqlalchemy as sa

from .detached_objects import create
from .registry import expect
from .services import plain, read_nested_write_close


@expect("a", case=("write", plain))
@expect("a", case=("returned_object", partial(create, name="a")))
@expect("b", case=("caught_loss", read_nested_write_close))
def service_in_before_commit_listener(app, session, case):
    def dispatch_events(session):
        with suppress(app.inbox.AtomicityError):
            case(app, session)

    sa.event.listen(session, "before_commit", dispatch_events, once=True)
