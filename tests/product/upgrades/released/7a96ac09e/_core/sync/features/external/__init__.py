# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""Runs handlers whose effect is outside the database, such as sending an email.

Such an effect cannot be rolled back. The marker is committed as "in progress" with a
lease, the handler runs, and the marker is then set to "done". If the result is unknown,
for example after a crash, the consumer's `on_unknown` setting decides what happens.
"""
