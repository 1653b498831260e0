"""Find code in handlers that breaks idempotency, without importing it.

`targets` finds the handlers, `tracer` lists the calls that each one can make, and `rules` checks those calls.
A `claim_*` call has no block, so `flow` orders the calls, and `claims` selects those before the commit.
`responses` and `updates` find likely mistakes, which are warnings.
"""
