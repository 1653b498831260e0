"""The core: the claim, the guards and the classifier, which every package has.

A marker is a row that records that a consumer has processed a message, and the claim is
its INSERT. A unique key lets only one copy of a message succeed with its claim.

The marker must commit together with the handler's writes. A claim therefore puts a hold
on its transaction: a guard that makes every commit fail until the handler has finished.
With `claim_*`, "the handler" means the application's code that follows the claim.

A package has only the modules that its spec needs. For `consume_*`, start with
delivery_sync.py or delivery_async.py, and for `claim_*` with caller_claim.py. Then read
claim.py, and the guards, which stop:

    keys.py                 an id that different messages could share
    inbox.py                autocommit, or a driver that the spec does not list
    hold_statements.py      a statement that ends the transaction, or a caught error
    hold.py                 an early commit, with a subclass for each database
    begin_block.py          a block of `claim_*` that commits early, or not at all
    savepoint_block.py      a savepoint that silently undoes a claim
    route_block.py          `begin` in a transaction that other code must end
    session_connections.py  a write through the session's second engine
    other_sessions.py       a handler's uncommitted writes in another open session
    request_session.py      a commit of the caller's transaction, or a lost setting
    postgresql.py           an acknowledgement before the standby has the commit
    sqlite.py               a WAL file that could lose the commit
    forks.py                a connection that a forked process has inherited
    shared_state.py         two versions of this folder in one process

Importing a package adds listeners to every engine and pool of the process.
"""
