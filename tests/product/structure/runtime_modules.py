"""The syntax tree of each module of the runtime."""

import ast

from inboxgen.targets.package.core import RUNTIME

MODULES = {
    path.relative_to(RUNTIME).as_posix(): ast.parse(path.read_text(encoding="utf-8"))
    for path in sorted(RUNTIME.rglob("*.py"))
}
