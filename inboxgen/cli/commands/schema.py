"""`inboxgen schema`."""

import click

from inboxgen.cli.group import Subcommand


@click.command(cls=Subcommand)
def schema() -> None:
    """Print the JSON Schema of the spec, for editors and other tools."""
    import json

    from inboxgen.cli.output import print_result
    from inboxgen.spec import json_schema

    print_result(json.dumps(json_schema(), indent=2, ensure_ascii=False) + "\n")
