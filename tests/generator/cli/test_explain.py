"""`inboxgen explain` lists its pages, and each snippet on a page about the repository fixes that page's problem."""

import re
import shlex
import shutil
import sys

import pytest

from inboxgen.diagnostics.explain import codes, explain
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks
from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
SNIPPETS = [
    pytest.param(code, block, id=f"{code}-{number}")
    for code in codes()
    if code.startswith(("R4", "R5", "S"))
    for number, block in enumerate(blocks(explain(code)))
]
REMOVE_INBOX = "rm -r orders.lock orders_inbox tests golden migrations/versions/*.py"
ADD_REVISION = """printf 'revision = "{0}"\\ndown_revision = None\\n' > migrations/versions/{0}.py"""
ENV_WITHOUT_INBOX = """
import sqlalchemy as sa
from alembic.config import Config
from alembic.runtime.environment import EnvironmentContext

context = EnvironmentContext(Config(), None)
connection = sa.create_engine("sqlite://").connect()
target_metadata = sa.MetaData()
"""

# The shell commands that cause each diagnostic in a newly generated tree.
CAUSES = {
    "R401": "echo nonsense >> orders.lock",
    "R402": (
        "git -c user.name=test -c user.email=test@example.com commit -m test; git branch DEPLOYED; "
        "echo 'spec telemetry=true' >> orders.lock"
    ),
    "R406": "echo 'EDITED = True' >> orders_inbox/models.py",
    "R408": "echo '-- edited' >> golden/orders/sqlite/schema.sql; sed -i.bak s/sqlite/postgresql/ orders.yaml",
    "R412": f"{REMOVE_INBOX}; touch pyproject.toml; mkdir ../db; mv alembic.ini migrations ../db",
    "R414": "rm orders.lock",
    "R415": f"{REMOVE_INBOX}; sed s/orders/other/ orders.yaml > other.yaml; inboxgen new other.yaml",
    "R420": "echo 'EDITED = True' >> migrations/versions/*.py",
    "R424": "git mv orders.yaml shop.yaml",
    "R426": "mkdir specs; git mv orders.yaml specs",
    "R503": (
        "echo 'migrations: {alembic: alembic.ini}' >> orders.yaml; inboxgen new orders.yaml; "
        "echo >> orders.yaml; echo '[alembic]' > alembic.ini"
    ),
    "R510": f"{REMOVE_INBOX}; {ADD_REVISION.format('first')}; {ADD_REVISION.format('second')}",
    "R513": (
        f"rm migrations/versions/*.py; {ADD_REVISION.format('squashed')}; "
        "echo 'uniqueness: alternate-key' >> orders.yaml"
    ),
    "R515": f"{REMOVE_INBOX}; rm alembic.ini; cp -r migrations reporting",
    "R517": f"{REMOVE_INBOX}; sed -i.bak 's/def upgrade()/def upgrade(engine_name)/' migrations/script.py.mako",
    "S301": REMOVE_INBOX,
    "S308": f"echo '{ENV_WITHOUT_INBOX}' > migrations/env.py",
}


def test_without_an_argument_every_page_is_listed(inboxgen):
    answer = inboxgen("explain")
    assert (answer.code, answer.err) == (0, "")
    listed = re.findall(r"(?m)^  (\S+)  +\S", answer.out)
    assert sorted(listed) == sorted((*codes(), "outcomes", "manual"))
    topics, _, diagnostics = answer.out.partition("Diagnostic codes:")
    assert topics.startswith("Topics:") and "  purge " in topics
    assert "purge" in diagnostics.rpartition("\n\n")[2], "the codes scroll the topics out of view"
    for name in listed:
        assert inboxgen("explain", name).code == 0


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    tree = Tree(tmp_path_factory.mktemp("generated"))
    tree.generate("--init-alembic", spec=SPEC)
    return tree.root


def apply_snippet(tree, block):
    terminal = Terminal(tree.root)
    match block.language:
        case "sh":
            for line in block.text.splitlines():
                program, *arguments = shlex.split(line, comments=True)
                if program == "inboxgen":  # In this process, which is faster.
                    answer = tree.inboxgen(*arguments)
                    assert answer.code == 0, answer.output
                else:
                    terminal.run(line)
        case "yaml":
            tree.generate(spec=tree.spec + block.text)
        case "ini":
            (tree.root / "alembic.ini").write_text(block.text)
        case "python":
            terminal.write(f"# Add to migrations/env.py\n{block.text}")
            terminal.run("python -m migrations.env")
        case language:
            pytest.fail(f"cannot run a {language!r} block")


@pytest.mark.parametrize(("code", "block"), SNIPPETS)
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_snippet_fixes_the_diagnostic(generated, tmp_path, code, block):
    # The extra line changes the spec's hash, so that `check` compares everything.
    tree = Tree(shutil.copytree(generated, tmp_path / "service"))
    Terminal(tree.root).run(f"echo >> orders.yaml; git init ..; git add .; {CAUSES[code]}")
    spec = {"R424": "shop.yaml", "R426": "specs/orders.yaml"}.get(code, "orders.yaml")
    command = ("new", spec, "--amend") if code == "R420" else ("check", spec)
    assert code in tree.inboxgen(*command).output

    apply_snippet(tree, block)

    answer = tree.inboxgen("check", spec)
    assert answer.code == 0, answer.output
