"""Runs each program with each package, and reads what it has stored."""

import asyncio
import importlib
import pkgutil
import re
from functools import partial
from pathlib import Path

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

from .application import IS_ASYNC, REQUEST_ID, App
from .registry import PROGRAMS
from .tables import Effect

ONLY_ASYNC = ("concurrent_services", "late_tasks")
ONLY_SYNC = ("listeners", "threads")


def run_programs(url, packages, observer, name_pattern, variants, skipped):
    """Return the program, the variant, the outcome and an explanation for each run."""
    for module in pkgutil.iter_modules([str(Path(__file__).parent)]):
        if module.name not in (ONLY_SYNC if IS_ASYNC else ONLY_ASYNC):
            importlib.import_module(f".{module.name}", __package__)
    return asyncio.run(_run_all(url, packages, observer, name_pattern, variants, skipped))


async def _run_all(url, packages, observer, name_pattern, variants, skipped):
    engine = create_async_engine(url)
    results = []
    for name, program in PROGRAMS.items():
        if engine.dialect.name not in program.dialects or not re.search(name_pattern, name):
            continue
        possible = [variant for variant in packages if re.search(program.variants, variant)]
        # A program that needs a certain variant runs even if that one is not listed.
        for variant in [variant for variant in possible if variant in variants] or possible:
            if (name, variant) in skipped:
                continue
            app = App(packages, variant, engine, program.scope)
            error = await _run_as_request(program, app)
            results.append((name, variant, *_outcome(program, app, error, observer)))
            if program.is_route or (error and not error.startswith("AtomicityError")):
                await engine.dispose()  # A broken connection must not affect the next run.
    await engine.dispose()
    return results


async def _run_as_request(program, app):
    """Return the first line of the program's error, if it raises."""
    token = REQUEST_ID.set(app.run)
    try:
        try:
            if program.is_route:
                await program.function(app)
            else:
                await app.deliver(partial(program.function, app))
        finally:
            if app.scoped:
                await app.scoped.remove()
    except Exception as error:
        return f"{type(error).__name__}: {error}".splitlines()[0]
    finally:
        REQUEST_ID.reset(token)
    return ""


def _outcome(program, app, error, observer):
    rows = sorted(observer.scalars(sa.select(Effect.name).where(Effect.run == app.run)))
    has_marker = observer.scalar(sa.text("SELECT count(*) FROM markers WHERE event_id = :id"), {"id": app.run})
    if has_marker and rows == program.rows and not error:
        return "right", ""
    if error and not has_marker and not rows:
        return "raises", error
    return "loses", f"{'a' if has_marker else 'no'} marker, and {rows} for {program.rows}. {error}".strip()
