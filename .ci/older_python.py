"""Rewrite Python 3.15's syntax for Python 3.14, in a copy of the checkout: python .ci/older_python.py FOLDER..."""

import ast
import sys
from pathlib import Path

ITEM = "_unpacked"


def rewrite(node: ast.AST) -> bool:
    """Make a lazy import eager, or give a comprehension that unpacks a second loop. Return whether the node changed."""
    match node:
        case ast.Import() | ast.ImportFrom() if node.is_lazy:
            node.is_lazy = False
        case ast.ListComp() | ast.SetComp() | ast.GeneratorExp() if isinstance(node.elt, ast.Starred):
            node.generators.append(ast.comprehension(ast.Name(ITEM), node.elt.value, [], is_async=0))
            node.elt = ast.Name(ITEM)
        case ast.DictComp(key=mapping, value=None):
            items = ast.Call(ast.Attribute(mapping, "items"))
            node.key, node.value = ast.Name(f"{ITEM}_key"), ast.Name(ITEM)
            node.generators.append(ast.comprehension(ast.Tuple([node.key, node.value]), items, [], is_async=0))
        case _:
            return False
    return True


def main() -> None:
    for folder in sys.argv[1:]:
        for path in Path(folder).rglob("*.py"):
            tree = ast.parse(path.read_bytes())
            if sum(map(rewrite, ast.walk(tree))):
                path.write_text(ast.unparse(tree), encoding="utf-8")


if __name__ == "__main__":
    main()
