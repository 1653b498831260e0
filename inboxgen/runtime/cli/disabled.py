"""The command line of an inbox whose spec enables no commands."""

import sys
from collections.abc import Mapping


def explain_disabled(program: str, fixes: Mapping[str, str]) -> int:
    """Print how to enable the requested command, and return the exit code."""
    command = sys.argv[1] if len(sys.argv) > 1 else ""
    if command in fixes:
        error = f"`{command}` is not enabled: {fixes[command]}"
        print(f"{program}: {error}", file=sys.stderr)
        return 2
    lines = [f"  {name}: {fix}" for name, fix in fixes.items()]
    overview = "\n".join(["The spec enables no commands. To enable one:", *lines])
    if command in ("-h", "--help"):
        print(overview)
        return 0
    print(overview, file=sys.stderr)
    return 2
