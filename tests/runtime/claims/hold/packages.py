"""The packages of these tests. Each is generated once in a process."""

from functools import cache

from tests.support.generated import Change, generated, package_sources

EVERY_DIALECT = "postgresql, sqlite, mysql, mariadb, mssql"
# Arguments of `package`.
WITHOUT_CURSOR = {"dialects": "postgresql", "settings": "hold_cursor: false\n"}
_SPEC = """\
inbox: orders
runtime: {runtime}
transaction: {transaction}
api: {api}
dialects: [{dialects}]
table: inbox
key: {{message_id: string(100)}}
"""
_CONSUMERS = {"caller": "consumers: {credit: {batch: whole}}\n", "managed": "consumers: [credit]\n"}
# A package with the runtime has all of these.
_EXTRAS = "service_session, scoped_session, simulate_commits"
_HANDLERS = {
    "sync": "def handle(session, message):\n    message['work'](session)\n",
    "async": "async def handle(session, message):\n    await session.run_sync(message['work'])\n",
}


@cache
def package(runtime, transaction, api="sync", dialects=EVERY_DIALECT, settings="", extras=_EXTRAS):
    """Return a package whose handler calls the function that the message brings, with a sync session."""
    spec = _SPEC.format(runtime=runtime, transaction=transaction, api=api, dialects=dialects)
    spec += _CONSUMERS[transaction] + settings + (f"extras: [{extras}]\n" if runtime == "none" else "")
    if transaction == "caller":
        return generated(spec)
    stub = package_sources(spec)["handlers/credit.py"]
    return generated(spec, changes=(Change("handlers/credit", stub, _HANDLERS[api]),))
