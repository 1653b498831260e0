"""Find code in handlers that breaks idempotency, without importing it.

`targets` finds the handlers, `tracer` lists the calls that each one can make, and `rules` checks those calls.
A `claim_*` call has no block, so `flow` orders the calls, `paths` follows them to the commit, and `claims` checks them.
`batches` checks a `claim_*_batch` block in the same way, with what `batch_items` finds out about its items.
`begin_block` needs no path: it checks the calls that follow a claim in `with begin(session):`, and only warns.
`caught_errors` finds the `except` clauses that only the paths can decide, and the rollbacks that repair a failure.
`awaits`, `early_ends`, `keys`, `responses`, `scope_changes` and `updates` find likely
mistakes, which are warnings.
`unresolved` lists the calls that the tracer could not follow, and `limit` stops a check that takes too long.
"""
