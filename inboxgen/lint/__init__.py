"""Find code in handlers that breaks idempotency, without importing it.

`targets` finds the handlers, `tracer` lists the calls that each one can make, and `rules` checks those calls.
A `claim_*` call has no block, so `flow` orders the calls, `paths` follows them to the commit, and `claims` checks them.
`services` repeats those checks with the sessions of `service_session`, and reports what is new as a warning.
`awaits`, `connection_options`, `early_ends`, `keys`, `late_use`, `responses`, `scope_changes` and `updates` find likely
mistakes, which are warnings.
`late_use` traces the functions that `service_files` finds, and follows their variables with `bindings`.
`unresolved` lists the calls that the tracer could not follow, and `limit` stops a check that takes too long.
"""
