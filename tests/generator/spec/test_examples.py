"""The example specs, the invalid examples and the starter spec."""

import re
from contextlib import chdir
from pathlib import Path

import pytest
import yaml

from inboxgen import spec
from inboxgen.diagnostics import SpecError, report
from inboxgen.diagnostics.explain import codes, explain
from tests.generator.spec.specs import EXAMPLES, INVALID, ROOT, load_text
from tests.support.example_specs import is_service
from tests.support.golden import Golden

FULL = Path(__file__).with_name("full.yaml")


@pytest.mark.parametrize("path", EXAMPLES, ids=lambda path: path.stem)
def test_example_loads_with_its_file_name(path: Path) -> None:
    assert spec.load(path).name == path.stem.partition("-")[0]


def test_every_example_loads_with_pyyaml() -> None:
    """Editors and linters use it, and it rejects some valid YAML 1.2, such as an unquoted `text?` in braces."""
    paths = list((ROOT / "examples").rglob("*.yaml"))
    assert len(paths) > len(EXAMPLES)
    for path in paths:
        with path.open(encoding="utf-8") as file:
            assert isinstance(yaml.safe_load(file), dict), path


def test_examples_have_distinct_names() -> None:
    paths = [path for path in (ROOT / "examples").glob("*/*.yaml") if not is_service(path.parent)]
    assert {*paths, *(ROOT / "examples").glob("*.yaml")} == set(EXAMPLES)


def test_full_spec_loads() -> None:
    assert spec.load(FULL).mssql_online


@pytest.fixture(scope="module")
def diagnostics() -> dict[str, str]:
    """Return the exit code and the report for each invalid example, by snapshot name."""
    produced = {}
    for path in INVALID:
        with chdir(path.parent), pytest.raises(SpecError) as raised:
            spec.load(Path(path.name))
        exit_code = report.exit_code(raised.value)
        produced[f"{path.stem}.txt"] = f"exit {int(exit_code)}\n{report.text(raised.value.diagnostics)}"
    return produced


def test_diagnostics_snapshot(golden: Golden, diagnostics: dict[str, str]) -> None:
    assert len(diagnostics) >= 60
    golden.check("invalid", diagnostics)


def test_every_code_has_a_page_and_an_example(diagnostics: dict[str, str]) -> None:
    source = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "inboxgen" / "spec").rglob("*.py"))
    used = set(re.findall(r'"(E\d{3})"', source))
    assert used == {code for code in codes() if code.startswith("E")}
    reported = {
        finding.partition("[")[2].partition("]")[0]
        for text in diagnostics.values()
        for finding in text.splitlines()
        if ": error[" in finding
    }
    assert reported <= set(codes())
    # Missing, unreadable and oversized files have no example; test_source.py and test_size.py cover them.
    assert used - reported == {"E101", "E102", "E117", "E120", "E121", "E399"}


@pytest.mark.parametrize("code", [code for code in codes() if code.startswith("E")])
def test_page_has_title_and_body(code: str) -> None:
    title, blank, text = explain(code.lower()).split("\n", 2)
    assert title.startswith(f"# {code}: ") and not blank and len(text) > 40


def test_unknown_code_raises_lookup_error() -> None:
    with pytest.raises(LookupError, match="E999"):
        explain("E999")


STARTER = (ROOT / "inboxgen" / "cli" / "starter" / "starter.yaml").read_text(encoding="utf-8")
# A commented-out key and its nested lines.
COMMENTED = re.findall(r"^# [a-z_]+:.*\n(?:#   .*\n)*", STARTER, re.MULTILINE)
# `transaction: caller` and `runtime: none` exclude several other keys.
COMBINABLE = [block for block in COMMENTED if not block.startswith(("# transaction:", "# runtime: none"))]


@pytest.mark.parametrize("blocks", [[], *([block] for block in COMMENTED), COMBINABLE], ids=len)
def test_starter_is_valid_when_uncommented(blocks: list[str], tmp_path: Path) -> None:
    text = STARTER
    for block in blocks:
        text = text.replace(block, re.sub("^# ", "", block, flags=re.MULTILINE))
    assert load_text(tmp_path, text).consumers


def test_starter_consumer_example_is_valid(tmp_path: Path) -> None:
    assert len(COMMENTED) == 14
    (consumers,) = re.findall("Assign one to a consumer like this: (.*)[.]\n", STARTER)
    text = STARTER.replace("[orders_consumer]", consumers) + re.sub("^# ", "", COMMENTED[1], flags=re.MULTILINE)
    (consumer,) = load_text(tmp_path, text).consumers
    assert consumer.handles and consumer.handles.name == "OrderPlaced"
