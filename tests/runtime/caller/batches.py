"""Claims batches for an `Application`."""

from sqlalchemy.ext.asyncio import async_session

from tests.runtime.caller.application import SPEC

BATCH = SPEC.replace("[credit, email]", "{credit: {batch: whole}, email: {}}")
ODD_IDS = ["null", "NULL", 'a"b', "a\\b", "{a,b}", "é", "😀", "%s", "A", "a"]


def level_for(server):
    """Return the engine's options with which a batch is claimed in chunks."""
    return {"isolation_level": "READ COMMITTED"} if server == "mysql" else {}


def call(app, session, ids):
    """Claim a batch whose items are the positions of `ids`."""
    batch = [(app.package.MessageKey(message_id=name + app.message), index) for index, name in enumerate(ids)]
    return app.package.claim_credit_batch(async_session(session) or session, batch)


def block(app, session, ids):
    return app.entered(call(app, session, ids))


def claim(app, session, ids):
    with block(app, session, ids) as new:
        return new
