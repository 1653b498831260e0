"""`inboxgen checklist [SPEC]`."""

import click

from inboxgen.cli.group import Subcommand
from inboxgen.diagnostics.report import Exit
lazy from inboxgen.cli.find_specs import find_spec
lazy from inboxgen.cli.output import print_result
lazy from inboxgen.cli.steps.sequence import checklist_steps
lazy from inboxgen.pipeline.planning import prepare
lazy from inboxgen.pipeline.workspace import open_workspace


@click.command(cls=Subcommand)
@click.argument("spec", type=click.Path(), required=False)
def checklist(spec: str | None) -> Exit:
    """List the steps to take before production, which a first `new` leaves out. Nothing is checked or written.

    SPEC can be a directory with one generated spec. The default is the current directory.
    """
    print_result(checklist_steps(*prepare(open_workspace(find_spec(spec)))))
    return Exit.DONE
