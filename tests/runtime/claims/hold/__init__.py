"""The hold: after a claim, a commit fails until the message's work has ended.

These tests use only public names, and run with and without the runtime. `application.py` has the forms of a delivery.
Tests of a commit or a rollback inside a claim belong here, including those of `deduplicate_*`, which needs the runtime.
After each test that has an `app`, its one pooled connection must still work, and have no cursor left.
"""
