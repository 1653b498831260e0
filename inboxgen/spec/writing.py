"""Formats a setting as YAML for a diagnostic."""

import math
import re
from typing import Any

import yaml

# PyYAML writes YAML 1.1, in which these are strings.
_NUMBER_IN_YAML_1_2 = re.compile(r"0o[0-7]+|[-+]?(0[0-9]+|[0-9.]+[eE][-+]?[0-9]+)")


def yaml_line(name: str, value: object) -> str:
    """Format a setting as one line, which is also valid inside braces, and has no backtick to end it early."""
    text = yaml.dump(
        {name: value}, Dumper=_Dumper, default_flow_style=True, sort_keys=False, allow_unicode=True, width=math.inf
    )
    return text.strip()[1:-1].replace("`", r"\x60")


class _Dumper(yaml.SafeDumper):
    """Puts a string in double quotes if it has a backtick to escape, or if YAML 1.2 would read it as a number."""

    def represent_scalar(self, tag: str, value: Any, style: str | None = None) -> yaml.ScalarNode:
        if tag.endswith(":str") and ("`" in value or _NUMBER_IN_YAML_1_2.fullmatch(value)):
            style = '"'
        return super().represent_scalar(tag, value, style)
