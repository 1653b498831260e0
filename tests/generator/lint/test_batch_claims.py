"""`lint` accepts the ways to use a batch's new items, and gives no advice that is meant for a single claim."""

import json
import re
from textwrap import dedent

import pytest

from tests.generator.lint.conftest import SPEC

PRELUDE = """
import itertools, logging, tenacity
from contextlib import ExitStack, contextmanager
from sqlalchemy import text
from library import UNKNOWN, save
from orders_inbox import MessageKey, claim_credit, claim_credit_batch, service_session
from shop.db import factory

INSERT = text("INSERT INTO payment VALUES (:amount)")
COUNT = text("UPDATE totals SET seen = seen + :seen, new = new + :new")

def pairs(events):
    return [(MessageKey(message_id=event["id"]), event) for event in events]

def store(session, events):
    session.execute(INSERT, events)

def claimed(session, batch):
    with claim_credit_batch(session, batch) as new:
        return new
"""
CORRECT = """
    def in_a_loop(session, batch):
        with claim_credit_batch(session, batch) as new:
            for item in new:
                session.add(item)
        session.commit()

    def in_bulk(session, events):
        with session.begin(), claim_credit_batch(session, pairs(events)) as new:
            logging.info("%d of %d are new", len(new), len(events))
            if not new:
                return
            store(session, new)

    def from_a_generator(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new:
            session.add_all(dict(event) for event in new)

    def filters_by_the_result(session, events):
        with session.begin(), claim_credit_batch(session, pairs(events)) as new:
            store(session, [event for event in events if event in new])

    def claims_each_chunk(session, events):
        for chunk in itertools.batched(events, 100):
            try:
                with claim_credit_batch(session, pairs(chunk)) as new:
                    session.add_all(new)
                session.commit()
            except Exception:
                session.rollback()

    def a_savepoint_for_each_chunk(session, chunks, failed):
        with session.begin():
            for chunk in chunks:
                try:
                    with session.begin_nested(), claim_credit_batch(session, chunk) as new:
                        session.add_all(new)
                except Exception:
                    failed.append(chunk)

    def flushes_chunks(session, batch):
        with claim_credit_batch(session, batch) as new:
            for chunk in itertools.batched(new, 100):
                with session.begin_nested():
                    session.add_all(chunk)
        session.commit()

    def a_service_commits_each_item(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new, service_session(session) as inner:
            for item in new:
                inner.add(item)
                inner.commit()

    def a_supplied_session_commits_each_item(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new, service_session(session, lambda: session):
            for item in new:
                session.add(item)
                session.commit()

    def retries(batch):
        for attempt in tenacity.Retrying():
            with attempt, factory.begin() as session, claim_credit_batch(session, batch) as new:
                session.add_all(new)

    def through_a_helper(session, batch):
        for item in claimed(session, batch):
            session.add(item)
        session.commit()

    @contextmanager
    def new_items(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new:
            yield new

    def through_a_context_manager(session, batch):
        with new_items(session, batch) as new:
            session.add_all(new)

    def entered_later(session, batch):
        block = claim_credit_batch(session, batch)
        with session.begin(), block as new:
            session.add_all(new)

    def entered_by_a_stack(session, batch):
        with session.begin(), ExitStack() as stack:
            session.add_all(stack.enter_context(claim_credit_batch(session, batch)))

    def commits_a_later_step_for_each_item(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new:
            session.add_all(new)
        for item in new:
            session.add(Notice(item))
            session.commit()

    def only_marks(session, batch):
        with session.begin(), claim_credit_batch(session, batch):
            pass

    def only_counts(session, events, tenants):
        for tenant in tenants:
            batch = [(MessageKey(message_id=tenant + event["id"]), event) for event in events]
            with session.begin(), claim_credit_batch(session, batch) as new:
                session.execute(COUNT, {"tenant": tenant, "seen": len(events), "new": len(new)})

    def a_batch_of_one(session, key, event):
        with session.begin(), claim_credit_batch(session, [(key, event)]) as new:
            if new:
                session.add(event)

    def all_or_nothing(session, events):
        with session.begin(), claim_credit_batch(session, pairs(events)) as new:
            duplicates = len(events) - len(new)
            if duplicates:
                raise ValueError("some rows were imported before")
            store(session, events)
"""
WHOLE_BATCH = """
    def ignores_the_items(session, batch):
        with session.begin(), claim_credit_batch(session, batch):  # L109
            session.execute(UNKNOWN, batch)

    def never_reads_the_items(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new:  # L109
            session.execute(UNKNOWN, batch)

    def never_entered(session, batch):
        with session.begin():
            claim_credit_batch(session, batch)  # L109
            session.add_all(batch)

    def tests_the_call(session, batch):
        if claim_credit_batch(session, batch):  # L109
            session.add_all(batch)
        session.commit()

    def returns_early(session, events):
        with session.begin(), claim_credit_batch(session, pairs(events)) as new:  # L109
            if not new:
                return
            store(session, events)

    def logs_the_count(session, events):
        batch = []
        for event in events:
            batch.append((MessageKey(message_id=event["id"]), event))
        with claim_credit_batch(session, batch) as new:  # L109
            logging.info(f"{len(new)} are new")
        for event in events:
            session.add(event)
        session.commit()

    def in_a_service(session, keys, events):
        with session.begin(), claim_credit_batch(session, zip(keys, events)) as new:  # L109
            if new:
                with service_session(session) as inner:
                    store(inner, events)

    def in_unknown_code(session, events):
        with session.begin(), claim_credit_batch(session, pairs(events)) as new:  # L109?
            if new:
                save(session, events)

    def in_an_unknown_statement(session, events):
        with session.begin(), claim_credit_batch(session, pairs(events)) as new:  # L109?
            if new:
                session.execute(UNKNOWN, events)
"""
EARLY_COMMITS = """
    def inside_the_block(session, batch):
        with claim_credit_batch(session, batch) as new:
            for item in new:
                session.add(item)
                session.commit()  # L102

    def every_thousand(session, batch):
        with claim_credit_batch(session, batch) as new:
            print(len(new))
        for count, item in enumerate(new, 1):
            session.add(item)
            if count % 1000 == 0:
                session.commit()  # L102
        session.commit()

    def slices(session, batch):
        new = claimed(session, batch)
        for start in range(0, len(new), 100):
            store(session, new[start : start + 100])
            session.commit()  # L102

    def until_empty(session, batch):
        rest = list(claimed(session, batch))
        while rest:
            session.add(rest.pop())
            session.commit()  # L102

    def in_unknown_code(session, batch):
        chunks = itertools.batched(claimed(session, batch), 100)
        for chunk in chunks:
            save(session, chunk)
            session.commit()  # L102?
"""
SKIPPED_ITEMS = """
    def catches(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new:
            for item in new:
                try:
                    session.add(item)
                except Exception:  # L112
                    pass

    def catches_in_a_consumers_loop(session, batches):
        for batch in batches:
            with claim_credit_batch(session, batch) as new:
                try:
                    session.add_all(new)
                except Exception:  # W124
                    continue
            session.commit()

    def catches_in_a_service(session, batch):
        with session.begin(), claim_credit_batch(session, batch) as new, service_session(session) as inner:
            for item in new:
                try:
                    inner.add(item)
                    inner.commit()
                except Exception:  # L112?
                    inner.rollback()

    def catches_after_a_single_claim(session, key, batch):
        with session.begin():
            if claim_credit(session, key):
                with claim_credit_batch(session, batch) as new:
                    try:
                        session.add_all(new)
                    except Exception:  # L112
                        pass

    def rolls_back(session, batch):
        with claim_credit_batch(session, batch) as new:
            print(len(new))
        if new:
            try:
                session.flush()
            except Exception:
                session.rollback()  # W117
            session.add_all(new)
        session.commit()
"""


def in_async_code(code):
    """Await what an `AsyncSession` needs. The helpers that take a session become coroutines."""
    code = re.sub(r"(?m)^( *)def (?!pairs)", r"\1async def ", code)
    code = re.sub(r"with (?=session\.|claim_|service_|new_items)", "async with ", code)
    return re.sub(
        r"(?<!def )\b((?:session|inner)\.(?:execute|commit|rollback|flush)|store|claimed)\(", r"await \1(", code
    )


def lint(project, code, api):
    """Check that the marked lines are reported, and return the fixes."""
    project.write("orders.yaml", SPEC + f"api: {api}\ntransaction: caller\nconsumers: {{credit: {{batch: whole}}}}\n")
    project.write("orders_inbox/__init__.py", "")
    code = PRELUDE + dedent(code)
    project.write("shop/routes.py", in_async_code(code) if api == "async" else code)
    project.assert_marked_lines_are_reported("orders.yaml")
    return [entry["fix"] for entry in json.loads(project.run("lint", "orders.yaml", "--format", "json")[1])]


@pytest.fixture(params=["sync", "async"])
def api(request):
    return request.param


def test_correct_programs_are_clean(project, api):
    assert lint(project, CORRECT, api) == []


def test_a_write_of_the_whole_batch_is_reported(project, api):
    assert all("only for the items of `new`" in fix for fix in lint(project, WHOLE_BATCH, api))


@pytest.mark.parametrize(
    "test", ["new", "len(new) > 0", "bool(new)", "new != []", "events and new", "len(new) if new else 0"]
)
def test_no_test_of_the_new_items_permits_a_write_of_all(project, test):
    code = f"""
        def receive(session, events):
            with session.begin(), claim_credit_batch(session, pairs(events)) as new:  # L109
                if {test}:
                    session.add_all(events)
    """
    assert len(lint(project, code, "sync")) == 1


def test_a_commit_before_the_last_item_is_reported(project, api):
    assert all("give each chunk its own block" in fix for fix in lint(project, EARLY_COMMITS, api))


def test_a_commit_or_rollback_that_the_block_rejects_is_not_reported(project, api):
    code = """
        def commits(session, batch):
            with claim_credit_batch(session, batch) as new:
                if new:
                    session.commit()
                    session.add_all(new)
            session.commit()

        def rolls_back(session, batch):
            with claim_credit_batch(session, batch) as new:
                if new:
                    session.rollback()
                    session.add_all(new)
            session.commit()
    """
    assert lint(project, code, api) == []


def test_every_fix_for_a_failed_item_is_to_raise(project):
    for fix in lint(project, SKIPPED_ITEMS, "sync"):
        assert fix.startswith("raise the error again")
        assert "begin_nested" not in fix


def test_a_loop_that_catches_a_whole_batchs_error_may_continue(project):
    code = """
        def receive(session, batches):
            for batch in batches:
                try:
                    with claim_credit_batch(session, batch) as new:
                        session.add_all(new)
                    session.commit()
                except Exception:  # W124
                    pass
    """
    (fix,) = lint(project, code, "sync")
    assert fix.startswith("put the claim and your code in `with begin(session):`")
