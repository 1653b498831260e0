"""A command group that imports subcommands on demand, to keep help and shell completion fast."""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import Any

import click


class LazyGroup(click.Group):
    """Loads subcommand `x` from the module `commands/x.py`. `summaries` has the help line of each subcommand."""

    def __init__(self, *args: Any, summaries: Mapping[str, str], **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.summaries = summaries

    def list_commands(self, ctx: click.Context) -> list[str]:
        """List the subcommands in the order that a new user needs them."""
        return list(self.summaries)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import and return a subcommand."""
        if cmd_name not in self.summaries:
            return None
        command: click.Command = getattr(import_module(f"inboxgen.cli.commands.{cmd_name}"), cmd_name)
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Suggest a similar name for an unknown subcommand. click does this only for loaded commands."""
        name = args[0]
        if name not in self.summaries and not ctx.resilient_parsing:
            from difflib import get_close_matches

            if similar := get_close_matches(name, self.summaries, n=1):
                ctx.fail(f"No such command {name!r}. Did you mean {similar[0]!r}?")
        return super().resolve_command(ctx, args)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the subcommands without importing them."""
        with formatter.section("Commands"):
            formatter.write_dl(list(self.summaries.items()))


def version(context: click.Context, _: click.Parameter, value: bool) -> None:
    """Print the version and exit."""
    if value and not context.resilient_parsing:
        from inboxgen import __version__

        click.echo(f"inboxgen {__version__}")
        context.exit()
