# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Checks the marker table when `run` starts."""

from functools import partial
from logging import Logger

from ...cli.output import driver_message
from ...consume.own_work_sync import in_transaction
from ...sessions.factories_sync import Factory
from ...support.command_results import CommandError
from .execution import Checks
from .startup import STEPS, run_step


def check_marker_table(checks: Checks, sessions: Factory, log: Logger) -> None:
    """Raise CommandError if the table provably cannot deduplicate messages."""
    for subject, step in STEPS.items():
        work = partial(run_step, step, checks, log)
        try:
            in_transaction(checks.inbox, sessions, work)
        except CommandError:
            raise
        except Exception as error:
            # This proves nothing. Drivers and the application's hooks raise any type.
            reason = driver_message(error)
            log.info("could not check the marker table's %s: %s", subject, reason)
