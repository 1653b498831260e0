"""Follow the warning about an outdated condition in env.py, as a user does."""

import re

WARNING = "omits the inbox for its own section or database"


def edit(path, old, new, count=-1):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new, count))


def follow(tree, output):
    found = re.search(rf"warning: (\S+):\d+: this line {WARNING}.*\n  fix: replace each `(.*)` with `(.*)`", output)
    assert found, output
    path, old, new = found.groups()
    edit(tree.root / path, old, new)
