"""The core: the claim, the guards and the classifier, which every package has.

A marker is a row that records that a consumer has processed a message, and the claim is
its INSERT. A unique key lets only one copy of a message succeed with its claim. The
claim then holds its transaction, so that a commit fails until the work has ended.

Start with claim.py, and then read consume.py or caller_claim.py. The guards are:

    hold.py                 an early commit, with a subclass for each database
    hold_statements.py      a statement that ends the transaction, or a caught error
    begin_block.py          a `with session.begin():` that commits early, or not at all
    session_connections.py  a write through the session's second engine
    other_sessions.py       a handler's uncommitted writes in another session
    request_session.py      a second message that would lack the request's tenant
    forks.py                a connection that a forked process has inherited
    shared_state.py         two versions of this folder in one process

A package has only the modules that its spec needs.
"""
