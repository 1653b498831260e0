"""Races of two or three actors, in every order of their statements.

The actors use psycopg, PyMySQL or sqlite3. In `test_async_deliveries.py`, they use asyncpg or async psycopg, each on
its own event loop. On a server, `purge.sql` is a single step.

To add a scenario, follow `test_caller_mode.py`:

1. Write a function that takes a `Database`. It runs once for each schedule, so it must empty the tables, through
   `database.engine`. A module's tests share their databases, so they need the same tables.
2. Return a `Race` with a function for each actor's name, and a check. Prefer two actors: a third multiplies the
   schedules by about ten. An actor uses only `actor.engine`, calls `actor.pause(label)` before an external call, and
   catches the errors of a deadlock or a lost reply as its application would.
3. Pass the function to the `explore` fixture. If it has thousands of schedules, use `sample` instead.

The slow tier runs a seeded sample of each scenario, on one or a few isolation levels: 6 schedules on each.
`on_main_levels` limits a slow scenario to PostgreSQL's levels and one level of each other database. A test with a long
list of races uses `on_servers`, and a second test names those that also run on SQLite.
`INBOXGEN_TEST_SCHEDULES` sets the size of the sample, and 0 removes the limit.

A failure prints its schedule as a table, with a column for each actor. Replay it at the same level, in a test that
fails until the fault is fixed:

    def test_two_replays(open_database):
        search.replay(open_database("postgresql", "READ COMMITTED"), scenario, TABLE)
"""
