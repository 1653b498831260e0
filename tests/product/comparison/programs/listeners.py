"""Services that a session's listener runs."""

from contextlib import suppress

import sqlalchemy as sa

from .registry import expect
from .services import plain, read_nested_write_close


@expect("a", case=("write", plain))
@expect("b", case=("caught_loss", read_nested_write_close))
def service_in_before_commit_listener(app, session, case):
    def dispatch_events(session):
        with suppress(app.inbox.AtomicityError):
            case(app, session)

    sa.event.listen(session, "before_commit", dispatch_events, once=True)
