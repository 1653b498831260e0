"""Apply the printed fixes to a spec literally, as an author who takes the first thing that each one says."""

import json
import re

from inboxgen.spec.report import Report
from inboxgen.spec.source import parse

LINES = re.compile(r"(?:write|add) (`[^`]+`(?: and `[^`]+`)*)")


def follow(text, diagnostics, key_type="string(77)", length=77):
    """Return the edited spec. `key_type` and `length` are the author's answers, for the fixes that ask."""
    report = Report("orders.yaml")
    data = parse(text, report)
    for diagnostic in sorted(diagnostics, reverse=True):
        fix = diagnostic.fix.replace(": TYPE", f": {key_type}").replace("(N)", f"({length})")
        if fix.startswith("add `"):
            data |= _lines(fix)
            continue
        position = (diagnostic.location.line, diagnostic.location.column)
        # A block mapping starts where its first key does.
        keys = [loc for loc, start in report.keys.items() if start == position]
        values = [loc for loc, start in report.values.items() if start == position and loc]
        is_about_value = values and "must be" in diagnostic.what
        *path, step = (values if is_about_value else keys or values)[0]
        parent = data
        for outer in path:
            parent = parent[outer]
        if fix.startswith("write `"):
            _replace(parent, step, _lines(fix))
        elif fix.startswith("remove "):
            del parent[step]
            if "at the top level" in fix:
                data |= _lines(fix)
        else:
            word = re.match("(?:did you mean|rename it to) `(.+?)`", fix)
            assert word, f"not a line to paste: {fix}"
            if keys or fix.startswith("rename"):
                _replace(parent, step, {word[1]: parent[step]})
            else:
                parent[step] = word[1]
    return json.dumps(data, indent=1)


def _lines(fix):
    return parse("\n".join(re.findall("`(.+?)`", LINES.search(fix)[1])), Report("fix"))


def _replace(mapping, old, new):
    """Keep the order, which matters in a key."""
    for name in list(mapping):
        value = mapping.pop(name)
        mapping |= new if name == old else {name: value}
