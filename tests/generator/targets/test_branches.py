"""Some spec renders every branch of every template, and no such output has a syntax error or an undefined name."""

import subprocess
import sys
from functools import cache
from pathlib import Path

import pytest
import yaml
from jinja2 import Environment, nodes

from inboxgen.model import Api, Inbox
from inboxgen.targets.rendering import render
from tests.support.repositories import Repository

CASES = yaml.safe_load(Path(__file__).with_name("branches.yaml").read_text(encoding="utf-8"))
BASE = {"inbox": "orders", "dialects": ["postgresql", "sqlite"], "consumers": ["credit"]}
# A case that sets `runtime: none` keeps these extras, unless it lists its own.
BASE |= {"runtime": "copy", "extras": ["service_session", "scoped_session", "simulate_commits"]}
PARSE = Environment._parse


class Branches:
    """Adds a probe to each condition, loop and macro of the templates that are parsed."""

    def __init__(self):
        self.declared, self.rendered = set(), set()

    def record(self, value, place):
        self.rendered.add(f"{place} is {bool(value)}")
        return value

    def parse(self, environment, source, name, filename):
        environment.filters["record"] = self.record
        tree = PARSE(environment, source, name, filename)
        for number, node in enumerate([tree, *tree.find_all((nodes.If, nodes.CondExpr, nodes.For, nodes.Macro))]):
            place = f"{name}:{node.lineno}: {type(node).__name__} #{number}"
            if getattr(node, "test", None):
                node.test = self._probe(node.test, place, True, False)
            if not isinstance(node, nodes.If | nodes.CondExpr):
                for part in ("body", "else_"):
                    if body := getattr(node, part, None):  # Jinja would fold a constant while it compiles.
                        probe = self._probe(nodes.Name("range", "load"), f"{place} {part}", True)
                        body.insert(0, nodes.ExprStmt(probe))
        return tree.set_lineno(1).set_environment(environment)

    def _probe(self, value, place, *results):
        self.declared.update(f"{place} is {result}" for result in results)
        return nodes.Filter(value, "record", [nodes.Const(place)], [], None, None)


def generate(case, root):
    """Apply each step's settings to the previous spec. `null` removes one, and `flags` are those of `new`."""
    for path, text in case.get("files", {}).items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text, encoding="utf-8")
    spec = BASE
    for number, step in enumerate(case["steps"]):
        spec = {name: value for name, value in (spec | step).items() if value is not None and name != "flags"}
        flags = step.get("flags", [] if number else ["--init-alembic"])
        answer = Repository(root).new(yaml.safe_dump(spec, sort_keys=False), *flags)
        assert answer.code == 0, answer.output


@pytest.mark.tier("slow")
def test_every_branch_is_rendered(tmp_path, monkeypatch):
    branches, sources = Branches(), set()
    monkeypatch.setattr(Environment, "_parse", lambda *arguments: branches.parse(*arguments))
    monkeypatch.setattr(render, "compiled_templates", lambda api: None)
    monkeypatch.setattr(render, "_environment", cache(render._environment.__wrapped__))
    monkeypatch.setattr(render, "format_modules", lambda texts, *_: sources.update(texts) or texts)  # Saves time.
    for number, case in enumerate(CASES):
        (root := tmp_path / str(number)).mkdir()
        with monkeypatch.context() as patch:
            if case.get("legacy"):
                patch.setattr(Inbox, "keeps_legacy", lambda *_: True)
            generate(case, root)
    environment = render._environment(Api.ASYNC)
    for name in environment.list_templates(["j2"]):
        environment.get_template(name)
    missed = "\n".join(sorted(branches.declared - branches.rendered))
    assert not missed, f"Add a case to branches.yaml, or delete the branch:\n{missed}"

    (folder := tmp_path / "sources").mkdir()
    for number, source in enumerate(sorted(sources)):
        (folder / f"module_{number}.py").write_text(source, encoding="utf-8")
    command = [sys.executable, "-m", "ruff", "check", "--isolated", "--no-cache", "--select=F821", folder]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout
