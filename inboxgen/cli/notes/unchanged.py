"""Report on an unchanged inbox. This imports little, so that such a run is quick."""

from inboxgen.cli.notes.ignored_files import ignored_files_warning
from inboxgen.cli.output import print_message, print_result, print_warnings
from inboxgen.diagnostics.report import up_to_date
from inboxgen.pipeline.workspace import Workspace


def report_unchanged(workspace: Workspace) -> None:
    """Print that the spec is up to date, and the warnings that need no plan."""
    print_result(up_to_date(workspace.spec_path))
    print_warnings(workspace.env_warnings)
    print_message(ignored_files_warning(workspace, workspace.lock))
