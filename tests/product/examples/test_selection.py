"""The covering modules omit only variants that add no line of code."""

from tests.product.examples import selection


def test_only_variants_with_new_code_are_selected(tmp_path):
    sources = {
        "a/runtime.py": 'import a_inbox\nname = "a"\nclaim()\n',
        "b/runtime.py": 'import b_inbox\nname = "b"\n',
        "c/runtime.py": 'name = "#" + suffix\n',
        "d/batches.py": "claim()\n",
    }
    for name, source in sources.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(source)
    assert [file.parent.name for file in selection.covering_modules([tmp_path])] == ["a", "c", "d"]
