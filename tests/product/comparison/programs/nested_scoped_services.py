"""Services that call each other through a scoped session."""

from contextlib import suppress

from .application import Rejected
from .registry import expect


async def record_payment(app):
    async with app.service(app.scoped):
        app.add(app.scoped, "b")
        await app.scoped.commit()


@expect("b", case=("close", "close"), scopes=("default", "request"))
@expect("b", case=("remove", "remove"), scopes=("default", "request"))
@expect("b", case=("rollback", "rollback"), scopes=("default", "request"))
async def scoped_service_undoes_nested_one(app, session, case):
    async with app.service(app.scoped):
        await record_payment(app)
        await getattr(app.scoped, case)()


@expect("z", case=("close", "close"), scopes=["default"])
@expect("z", case=("rollback", "rollback"), scopes=("default", "request"))
async def scoped_service_discards_nested_one_on_purpose(app, session, case):
    async with app.service(app.scoped):
        await record_payment(app)
        await getattr(app.scoped, case)()
        app.add(app.scoped, "z")


@expect("z", scopes=("default", "request"))
async def scoped_service_discards_nested_one_in_a_savepoint(app, session):
    async with app.service(app.scoped):
        savepoint = await app.scoped.begin_nested()
        await record_payment(app)
        await savepoint.rollback()
        app.add(app.scoped, "z")


@expect("b", scopes=["default"])
async def scoped_service_undoes_nested_one_and_errors_are_caught(app, session):
    with suppress(Exception):
        async with app.service(app.scoped):
            await record_payment(app)
            await app.scoped.close()


@expect("failed", case=("flush", "flush"), scopes=("default", "request"))
@expect("failed", case=("close", "close"), scopes=("default", "request"))
@expect("failed", case=("remove", "remove"), scopes=("default", "request"))
@expect("failed", case=("rollback", "rollback"), scopes=("default", "request"))
async def scoped_service_fails_after_nested_one(app, session, case):
    async with app.service(app.scoped):
        try:
            async with app.service(app.scoped):
                await record_payment(app)
                await getattr(app.scoped, case)()
                raise Rejected
        except Rejected:
            app.add(app.scoped, "failed")


@expect("failed", scopes=("default", "request"))
async def scoped_services_savepoint_around_nested_one(app, session):
    async with app.service(app.scoped):
        try:
            async with app.scoped.begin_nested():
                await record_payment(app)
                raise Rejected
        except Rejected:
            app.add(app.scoped, "failed")
