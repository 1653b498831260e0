"""Statements that must count as reads or as writes, or that the guard must allow."""

import sqlalchemy as sa

from .registry import MYSQL, PG, SQLITE, expect
from .tables import Permission, User


async def nested_read(app, session, case):
    async with app.service(session, app.factory) as a:
        await a.get(User, 1)
        async with app.get_db(session) as b:
            await b.execute(sa.text(case) if isinstance(case, str) else case)
        await a.close()
    app.add(session, "z")


for label, statement, dialects in [
    ("model", sa.select(User), PG + MYSQL + SQLITE),
    ("keyword_columns", sa.select(Permission), PG + MYSQL + SQLITE),
    ("keyword_labels", sa.select(sa.select(Permission).subquery()), PG + MYSQL + SQLITE),
    ("keyword_parameter", sa.text("SELECT :into").bindparams(into="x"), PG + MYSQL + SQLITE),
    ("explain", "EXPLAIN SELECT 1", PG + MYSQL + SQLITE),
    ("function", "SELECT count(*), lower('A') FROM users", PG + MYSQL + SQLITE),
    ("locking_function", "SELECT abs(id) FROM users FOR UPDATE", PG + MYSQL),
    ("set", "SET statement_timeout = 5000", PG),
    ("set_search_path", "SET search_path TO public", PG),
    ("dollar_quotes", "SELECT $$please update$$", PG),
    ("set_variable", "SET @tenant = 1", MYSQL),
    ("hash_comment", "# count\nSELECT 1", MYSQL),
    ("pragma", "PRAGMA table_info(users)", SQLITE),
    ("call", "CALL only_reads()", PG + MYSQL),
]:
    expect("z", case=(label, statement), dialects=dialects)(nested_read)


@expect("z", dialects=PG)
async def nested_read_with_set_listener(app, session):
    def factory():
        db = app.factory()
        sa.event.listen(db.sync_session, "after_begin", set_timeout)
        return db

    def set_timeout(session, transaction, connection):
        connection.exec_driver_sql("SET statement_timeout = 5000")

    async with app.service(session, factory) as a:
        await a.get(User, 1)
        async with app.service(session, factory) as b:
            await b.get(User, 1)
        await a.close()
    app.add(session, "z")


async def nested_write(app, session, case):
    async with app.service(session, app.factory) as a:
        await a.get(User, 1)
        async with app.get_db(session) as b:
            await (await b.connection()).exec_driver_sql(case.replace("RUN", app.run))
        await a.close()


INSERT = "INSERT INTO effects (run, name) VALUES ('RUN', 'b')"
for label, statement in [
    ("dollar_quotes", f"WITH note AS (SELECT $$it's$$) {INSERT}"),
    ("backslash", rf"WITH note AS (SELECT E'it\'s') {INSERT}"),
    ("label_key", f"WITH note AS (SELECT 1 AS key) {INSERT}"),
    ("inside_with", f"WITH note AS ({INSERT}) SELECT 1"),
    ("do_block", f"DO $$ BEGIN {INSERT}; END $$"),
    ("function_named_insert", "SELECT public.insert('RUN')"),
    ("explain_analyze", f"EXPLAIN ANALYZE {INSERT}"),
    ("after_set", f"SET statement_timeout = 5000; DO $$ BEGIN {INSERT}; END $$"),
]:
    expect("b", case=(label, statement), dialects=PG)(nested_write)
expect("b", case=("function", "SELECT put('RUN')"), dialects=PG + MYSQL)(nested_write)


async def guard_allows(app, session, case):
    await (await session.connection()).exec_driver_sql(case)
    app.add(session, "a")


for label, statement, dialects in [
    ("do_block", "DO $$ BEGIN PERFORM 1; END $$", PG),
    ("tagged_do_block", "DO $x$ BEGIN PERFORM 1; END; $x$", PG),
    ("dollar_quotes", "SELECT $$a; commit$$", PG),
    ("escape_string", r"SELECT E'it\'s; commit'", PG),
    ("case", "SELECT CASE WHEN true THEN 1\nEND", PG),
    ("call", "CALL only_reads()", PG + MYSQL),
    ("backslash", r"SELECT 'it\'s; start'", MYSQL),
    ("hash_comment", "SELECT 1 # it's; lock", MYSQL),
]:
    expect("a", case=(label, statement), dialects=dialects)(guard_allows)
