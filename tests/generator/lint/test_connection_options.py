"""The warning about options that `session.connection()` ignores after the claim."""

import pytest

from tests.generator.lint.checks import CALLER, INBOX, INCREMENT, check

OPTIONS = "execution_options={'isolation_level': 'SERIALIZABLE'}"


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_the_forms_in_a_handler(project, runtime):
    code = """
        STRICT = {"isolation_level": "SERIALIZABLE"}

        def use_tenant(db, schema):
            db.connection(execution_options={"schema_translate_map": {None: schema}})  # W122

        def handle(session, message):
            use_tenant(session, message.tenant)
            session.connection(execution_options=STRICT)  # W122
            session.connection(execution_options={**STRICT, "logging_token": "credit"})  # W122
            session.connection(execution_options=dict(isolation_level=message.level))  # W122
            session.connection(None, STRICT)  # W122
    """
    check(project, code, f"{INBOX}runtime: {runtime}\n")


def test_other_options_and_other_sessions_are_allowed(project):
    code = """
        from orders_inbox import service_session
        from shop.db import factory, scoped

        NORTH = {"schema_translate_map": {None: "north"}}

        def handle(session, message):
            session.connection()
            session.connection(execution_options={"logging_token": "credit"})
            session.connection().execution_options(**NORTH)
            session.execute(QUERY, execution_options=NORTH)
            with factory() as reader:
                reader.connection(execution_options=NORTH)
            with service_session(session) as inner:
                inner.connection(execution_options=NORTH)
            with service_session(session, scoped):
                scoped.connection(execution_options=NORTH)
    """
    check(project, code)


@pytest.mark.parametrize(
    "settings", ["{effect: natural}", "{handles: Paid, ignore_older: {entity: id, version: version, carries: state}}"]
)
def test_other_kinds_of_transactional_handler(project, settings):
    code = f"def handle(session, message):\n    session.connection({OPTIONS})  # W122"
    messages = "messages: {Paid: {id: int, version: int}}\n"
    project.write("orders_inbox/handlers/email.py", "def handle(session, message): ...")
    check(project, code, f"{messages}consumers: {{credit: {settings}, email: {{handles: Paid}}}}\n")


def test_an_ignored_level_does_not_protect_an_update(project):
    check(project, INCREMENT.replace("\n", f"\n    session.connection(  # W122\n{OPTIONS})\n", 1) + "  # W114")


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize(
    "claim", ["if await claim_credit(db, key)", "async with deduplicate_credit(db, key) as is_new"]
)
def test_only_a_call_between_the_claim_and_the_commit_is_reported(project, api, claim):
    code = f"""
        from orders_inbox import claim_credit, deduplicate_credit

        async def receive(db, key, is_new):
            await db.connection({OPTIONS})
            {claim}:
                if is_new:
                    await db.connection({OPTIONS})  # W122
                    (await db.get(Account, 1)).paid += 1
            await db.commit()
            await db.connection(execution_options=dict(schema_translate_map=SCHEMAS))
    """
    if api == "sync":
        code = code.replace("async ", "").replace("await ", "")
    check(project, code, f"{CALLER}api: {api}\n")


def test_a_function_that_looks_like_a_handler_can_set_options_before_its_block(project):
    code = f"""
        from orders_inbox import deduplicate_credit

        def handle(session, key):
            session.connection({OPTIONS})
            with deduplicate_credit(session, key) as is_new:
                if is_new:
                    session.get(Account, 1).paid += 1
    """
    check(project, code, CALLER)
    project.assert_marked_lines_are_reported("orders.yaml", "shop/routes.py")


def test_a_handler_without_a_spec(project):
    project.write("shop/credit.py", f"def handle(session, message):\n    session.connection({OPTIONS})  # W122")
    project.assert_marked_lines_are_reported("shop/credit.py")
