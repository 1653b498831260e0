"""Make pages of the `--help` of `inboxgen` and of a generated package."""

import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from inboxgen.cli import inboxgen

HELP_WIDTH = 110

PACKAGE_INTRODUCTION = """\
# Help of a package's commands

*Needs [the runtime](docs/runtime.md).*

Your spec determines [which commands exist](docs/cli.md#commands-of-a-package), and their arguments.
**Defaults depend on the spec too,** such as that of `--stall-timeout`, so read your own package's `--help`.
This help is for the following spec:"""

SPEC_WITH_EVERY_COMMAND = """\
inbox: orders
dialects: [postgresql]
migrations: none
consumers:
  credit: {handles: Credit}
  email: {effect: external, lease: 1m}
messages:
  Credit: {amount: int}
broker: {kind: rabbitmq, client: pika, lock_duration: 30m}
retention: 30d
dead_letters: {max_failures: 5}
telemetry: true
outbox: {publishes: {Credit: {to: credits}}}
seed:
  table: received_events
  page_by: [handler, event_id]
  key: {message_id: event_id}
  consumer: handler
  processed: status = 'done'
"""

# One process for all commands, because importing the package takes far longer than printing a command's help.
PRINT_EACH_HELP = """
import contextlib, io, json, sys
from orders_inbox.__main__ import COMMAND_LINE, main

helps = {}
for command in ["", *COMMAND_LINE.commands]:
    sys.argv[1:] = f"{command} --help".split()
    with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.suppress(SystemExit):
        main()
    helps[command or "python -m orders_inbox"] = output.getvalue()
print(json.dumps(helps))
"""


def pages() -> dict[str, str]:
    """Return the pages by their names on the site."""
    package_introduction = f"{PACKAGE_INTRODUCTION}\n\n```yaml\n{SPEC_WITH_EVERY_COMMAND}```"
    return {
        "help.md": _page("# Help of inboxgen's commands", generator_help()),
        "package-help.md": _page(package_introduction, package_help()),
    }


def _page(introduction: str, helps: dict[str, str]) -> str:
    sections = (f"## {command}\n\n```text\n{text.strip()}\n```\n" for command, text in helps.items())
    return "\n".join((f"{introduction}\n", *sections))


def generator_help() -> dict[str, str]:
    """Return the help of `inboxgen` and of each of its commands."""
    root = click.Context(inboxgen, info_name="inboxgen", terminal_width=HELP_WIDTH, **inboxgen.context_settings)
    helps = {"inboxgen": root.get_help()}
    for name in inboxgen.list_commands(root):
        command = inboxgen.get_command(root, name)
        assert command is not None
        helps[name] = click.Context(command, parent=root, info_name=name).get_help()
    return helps


def package_help() -> dict[str, str]:
    """Generate a package, and return its help and that of each of its commands."""
    with TemporaryDirectory() as folder:
        Path(folder, "orders.yaml").write_text(SPEC_WITH_EVERY_COMMAND, encoding="utf-8")
        _run_python(folder, "-m", "inboxgen", "new", "orders.yaml")
        helps: dict[str, str] = json.loads(_run_python(folder, "-c", PRINT_EACH_HELP))
    return helps


def _run_python(folder: str, *arguments: str) -> str:
    environment = os.environ | {"COLUMNS": str(HELP_WIDTH), "PYTHON_COLORS": "0", "PYTHONUTF8": "1"}
    command = [sys.executable, *arguments]
    process = subprocess.run(command, cwd=folder, env=environment, capture_output=True, encoding="utf-8")
    if process.returncode:
        raise RuntimeError(f"could not get the help of a generated package:\n{process.stderr}")
    return process.stdout
