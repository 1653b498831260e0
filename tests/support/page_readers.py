"""Find the test modules that read the manual, for `--tier manual`.

A module counts if it names `docs` or a page in a string of its own, or imports test code that does. It also counts if
a conftest.py above it does, because a fixture may read the page. Keep such a fixture out of a large
folder's conftest.py, or the whole folder is selected.
"""

import ast
import re
from functools import cache
from pathlib import Path

# Not imported from pages.py: tests/conftest.py imports this module, so every test would then count.
ROOT = Path(__file__).parents[2]
MANUAL_TESTS = ROOT / "tests/product/docs"
PAGE = re.compile(r"docs(/[\w/.-]*)?|(README|ARCHITECTURE|CONTRIBUTING|CHANGELOG)\.md")


@cache
def reads_manual(module):
    if module.is_relative_to(MANUAL_TESTS):
        return True
    conftests = (folder / "conftest.py" for folder in module.parents if folder.is_relative_to(ROOT))
    seen, waiting = set(), {module, *filter(Path.is_file, conftests)}
    while waiting:
        seen.add(path := waiting.pop())
        names_page, imported = _inspect(path)
        if names_page:
            return True
        waiting |= imported - seen
    return False


@cache
def _inspect(module):
    """Return whether a module names a page, and the paths of the test code that it imports."""
    names_page, names = False, []
    for node in ast.walk(ast.parse(module.read_bytes())):
        match node:
            case ast.Constant(str(text)) if PAGE.fullmatch(text):
                names_page = True
            case ast.Import():
                names += [alias.name for alias in node.names]
            case ast.ImportFrom(str(package)):
                names += [package, *(f"{package}.{alias.name}" for alias in node.names)]
    paths = (ROOT / f"{name.replace('.', '/')}.py" for name in names if name.startswith("tests."))
    return names_page, {path for path in paths if path.is_file()}
