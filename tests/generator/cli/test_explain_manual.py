"""`inboxgen explain` shows the pages of the manual. tests/product/packaging/ tries that from a wheel."""

import os
import re
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from inboxgen.diagnostics import manual
from tests.support.pages import DOCS, FENCED_BLOCK, ROOT, blocks
from tests.support.printed import run_printed

SECTION = "docs/migrations.md#overriding-a-check"


def links(markdown):
    without_code = re.sub(r"`[^`]*`", "", FENCED_BLOCK.sub("", markdown))
    return set(re.findall(r"\]\((?!https?:)([^)]+)\)", without_code))


def test_every_link_of_the_contents_opens_as_printed(inboxgen):
    targets = links(inboxgen("explain", "manual").out)
    assert {path.relative_to(ROOT).as_posix() for path in DOCS.rglob("*.md")} - targets == {manual.CONTENTS}
    for target in targets:
        answer = inboxgen("explain", target)
        assert (answer.code, answer.err) == (0, "")
        assert "# " in answer.out


def test_every_link_names_a_section_or_a_file_of_the_repository():
    texts = {page: manual.read(page) for page in manual.pages()}
    sections = {f"{page}#{anchor}" for page, text in texts.items() for anchor in manual.sections(text)}
    for target in links("".join(texts.values())) - sections - texts.keys():
        assert not target.startswith("docs/") or target.endswith(".svg")
        assert target.partition("#")[0] not in texts, f"{target} is not a section"
        assert (ROOT / target.partition("#")[0]).exists()


def test_code_is_printed_unchanged():
    for page in manual.pages():
        assert blocks(manual.read(page)) == blocks((ROOT / page).read_text(encoding="utf-8"))


def test_a_section_includes_its_code_and_subsections():
    section = "## Use `claim_*`\n\n```sh\n# A comment\n```\n\n### Limits\n\nNone.\n"
    sections = manual.sections(f"# Title\n\n{section}\n## Next\n")
    assert list(sections) == ["title", "use-claim_", "limits", "next"]
    assert sections["use-claim_"] == section


def test_an_anchor_selects_its_section(inboxgen):
    assert re.match("#+ Overriding a check\n", inboxgen("explain", SECTION).out)


def test_the_printed_steps_open_their_pages(inboxgen, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("shop.yaml").write_text(
        "inbox: shop\ndialects: [sqlite]\nconsumers: [credit]\nruntime: none\ntransaction: caller\nmigrations: none\n"
    )
    steps = inboxgen("new", "shop.yaml").err + inboxgen("checklist", "shop.yaml").out
    for target in ("docs/consuming.md", "docs/side-effects.md", "docs/testing.md#the-route-test"):
        page, _, anchor = target.partition("#")
        text = manual.read(page)
        assert run_printed(steps, "inboxgen explain", target) == (manual.sections(text)[anchor] if anchor else text)


@pytest.mark.parametrize(
    ("typed", "suggestion"),
    [
        ("keys", "Did you mean docs/keys.md?"),
        ("kafka.md", "Did you mean docs/kafka.md?"),
        ("docs/key.md", "Did you mean docs/keys.md?"),
        ("docs/brokers/kafka.md#offsets", "Did you mean docs/kafka.md?"),
        ("changelog.md", "Did you mean CHANGELOG.md?"),
        ("manul", "manual"),
        (SECTION[:-1], SECTION),
    ],
)
def test_a_near_miss_gets_a_suggestion(inboxgen, typed, suggestion):
    answer = inboxgen("explain", typed)
    assert (answer.code, answer.out) == (2, "")
    assert suggestion in answer.err


def test_an_unknown_page_gets_the_list_of_pages(inboxgen):
    answer = inboxgen("explain", "docs/of-another-release.md#section")
    assert (answer.code, answer.out) == (2, "")
    assert "Did you mean" not in answer.err
    assert re.findall(r"(?m)^  (\S+)$", answer.err) == manual.pages()


@pytest.mark.parametrize(
    "name",
    [
        *("", "#", ".", "..", "docs", "docs/", "docs/*.md", "R406#fix"),
        *("docs/../README.md", "docs/throughput.svg", "pyproject.toml"),
        pytest.param(str(DOCS / "keys.md"), id="absolute"),
        pytest.param(f"docs/{'x' * 10_000}.md", id="long"),
        pytest.param("docs/\0.md", id="null"),
        pytest.param("docs/\udcff.md", id="surrogate"),
        pytest.param("docs/keys.md#\udcff", id="surrogate in the anchor"),
    ],
)
def test_any_other_argument_is_a_usage_error(inboxgen, name):
    answer = inboxgen("explain", name)
    assert (answer.code, answer.out) == (2, "")
    assert answer.err.startswith("Usage: inboxgen explain")


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: a pseudo-terminal")
@pytest.mark.parametrize(
    ("name", "pager", "first_line"),
    [
        ("manual", "sed s/^/paged:/", b"paged:# The inboxgen manual"),
        ("manual", "'unclosed", b"# The inboxgen manual"),
        ("R406", "sed s/^/paged:/", b"# R406"),
    ],
)
def test_a_terminal_pages_only_the_manual(name, pager, first_line):
    screen, terminal = os.openpty()
    command = [sys.executable, "-m", "inboxgen", "explain", name]
    output = b""
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, env=os.environ | {"PAGER": pager}) as process:
        os.close(terminal)
        with suppress(OSError):  # Linux reports the end of the output as an error.
            while chunk := os.read(screen, 4096):
                output += chunk
    os.close(screen)
    assert process.returncode == 0
    assert output.startswith(first_line)
