"""The bytecode cache gives the same code as compiling the file."""

from importlib.machinery import SourceFileLoader

from tests.support.bytecode import cache_bytecode


def test_copies_share_an_entry_but_keep_their_own_path(tmp_path, monkeypatch):
    monkeypatch.setattr(SourceFileLoader, "source_to_code", SourceFileLoader.source_to_code)  # restored afterwards
    cache_bytecode(tmp_path / "cache")
    for name, value in (("original", 1), ("copy", 1), ("edited", 2)):
        path = tmp_path / f"{name}.py"
        path.write_text(f"def value():\n    return {value}\n")
        namespace = {}
        exec(SourceFileLoader(name, str(path)).get_code(name), namespace)
        assert namespace["value"]() == value
        assert namespace["value"].__code__.co_filename == str(path)
    assert len(list((tmp_path / "cache").iterdir())) == 2
