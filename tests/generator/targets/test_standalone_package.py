"""What a standalone package promises about its source and its interface."""

import ast
import re
import subprocess
import sys
from importlib import import_module

import pytest
from sqlalchemy import Engine, Pool
from sqlalchemy.dialects.mysql.base import MySQLDialect
from sqlalchemy.dialects.postgresql import pg8000
from sqlalchemy.orm import Session

from inboxgen.spec.reserved import CLASSES, STANDALONE_CLASSES
from tests.product.upgrades.interface import breaks, of_package
from tests.runtime.claims.standalone.specs import UNRESERVED
from tests.support.generated import environment, generated, package_sources

NONE = "runtime: none\n"
CALLER = "transaction: caller\nconsumers: [credit]\n"
MANAGED = "messages: {Paid: {amount: int, receipt: reference}}\nconsumers: {credit: {handles: Paid}}\n"
ALL_DIALECTS = """
inbox: orders
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {event_id: uuid, text: string(40), code: ascii(8), data: bytes(8), number: bigint, content: digest}
retention: 30d
"""
SPECS = {
    "caller": ALL_DIALECTS + CALLER,
    "managed": ALL_DIALECTS + MANAGED,
    "async caller": f"{ALL_DIALECTS}{CALLER}api: async\n",
    "async managed": f"{ALL_DIALECTS}{MANAGED}api: async\n",
}
WORDS = {
    "postgresql": "postgres|psycopg|asyncpg|pg8000",
    "mssql": "mssql|sql server|odbc",
    "sqlite": "sqlite",
    "mysql": "mysql|mariadb|innodb",
}
# Prints the target of each listener that the packages register, other than on their own tables.
IMPORT_PACKAGES = """
import importlib, sys
import sqlalchemy.ext.asyncio
from sqlalchemy import Table, event

listen = event.listen
def record(target, *arguments, **options):
    module = sys._getframe(1).f_globals["__name__"]
    if module.startswith(("sqlalchemy.event.api", *sys.argv[1:])) and not isinstance(target, Table):
        if module != "sqlalchemy.event.api" or not arguments[1].__module__.startswith("sqlalchemy"):
            print(target, arguments[0])
    listen(target, *arguments, **options)
event.listen = event.api.listen = record
for name in sys.argv[1:]:
    importlib.import_module(name)
"""


@pytest.fixture(params=SPECS)
def spec(request):
    return SPECS[request.param]


def nodes_of(spec, *, with_core=True):
    sources = package_sources(spec + NONE)
    paths = [path for path in sources if path.endswith(".py") and (with_core or not path.startswith("_core/"))]
    return [node for path in paths for node in ast.walk(ast.parse(sources[path]))]


def public_definitions(source):
    names = set()
    for statement in ast.parse(source).body:
        match statement:
            case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                names.add(name)
            case ast.Assign(targets=[ast.Name(id="__all__")], value=exported):
                return set(ast.literal_eval(exported))
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                names.add(name)
    return {name for name in names if not name.startswith("_")}


def test_imports_only_sqlalchemy_and_the_standard_library(spec):
    nodes = nodes_of(spec)
    modules = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    modules |= {node.module for node in nodes if isinstance(node, ast.ImportFrom) and not node.level}
    assert {module.partition(".")[0] for module in modules} - sys.stdlib_module_names == {"sqlalchemy"}


def test_copies_no_feature_of_the_runtime(spec):
    copied = {path.split("/")[1] for path in package_sources(f"{spec}{NONE}extras: []\n") if path.startswith("_core/")}
    folders = {name for name in copied if "." not in name}
    assert folders == {"claims"}
    assert ("_core/claims/other_sessions.py" in package_sources(spec + NONE)) == (CALLER not in spec)


@pytest.mark.parametrize(
    ("driver", "api", "modules"),
    [
        ("psycopg2", "sync", set()),
        ("psycopg", "sync", {"psycopg_internals"}),
        ("pg8000", "sync", {"pg8000_internals"}),
        ("asyncpg", "async", {"asyncpg_hold", "asyncpg_internals"}),
    ],
)
def test_copies_only_the_modules_of_its_drivers(driver, api, modules):
    spec = f"inbox: orders\ndialects: [postgresql]\ndrivers: [{driver}]\napi: {api}\n{MANAGED}{NONE}"
    assert set(re.findall(r"claims/((?:psycopg|pg8000|asyncpg)\w*)", " ".join(package_sources(spec)))) == modules


@pytest.mark.parametrize("mode", [CALLER, MANAGED], ids=["caller", "managed"])
def test_a_sync_package_needs_no_greenlet(mode):
    name = generated(ALL_DIALECTS + mode + NONE).__name__
    code = (
        f"import sys; sys.modules['greenlet'] = None; import {name}; sys.exit('sqlalchemy.ext.asyncio' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code], env=environment(), check=False).returncode == 0


def test_uses_no_private_name_of_another_module(spec):
    """tests/product/structure checks the copied modules."""
    names = []
    for node in nodes_of(spec, with_core=False):
        match node:
            case ast.Attribute(value=ast.Name(id="self")):
                pass
            case ast.Attribute(attr=name) | ast.alias(name=name) | ast.ImportFrom(module=str(name), level=0):
                names += name.split(".")
            case ast.Call(func=ast.Name(id="getattr" | "hasattr"), args=[_, ast.Constant(value=name), *_]):
                names.append(name)
    private = {name for name in names if name.startswith("_") and not name.endswith("__")}
    assert private == set()


def test_runtime_has_every_module_name_and_signature(spec):
    copy = generated(spec)
    interface = of_package(generated(spec + NONE))
    assert breaks(interface, of_package(copy)) == []
    for path, source in package_sources(spec + NONE).items():
        if re.match("_[a-z]", path):  # The package exports the public names of a private module.
            continue
        name = f"{copy.__name__}/{path}".removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        assert public_definitions(source) - set(dir(import_module(name))) == set(), path


def test_message_cannot_shadow_a_name_of_the_module():
    names = {name for spec in SPECS.values() for name in vars(generated(spec + NONE))}
    fixed = {name for name in names if not name.startswith("_") and "credit" not in name} - {"Paid"}
    fixed -= {"begin"}  # Only `transaction: caller` has it, and that rejects `messages`.
    assert sorted(fixed - CLASSES - STANDALONE_CLASSES - set(UNRESERVED)) == []


@pytest.mark.parametrize("name", [*UNRESERVED, "contextmanager", "field"])
def test_message_can_have_an_unreserved_name(name):
    spec = f"inbox: orders\ndialects: [sqlite]\nmessages: {{{name}: {{amount: int}}}}\n{NONE}"
    package = generated(f"{spec}consumers: {{credit: {{handles: {name}}}}}\n")
    assert getattr(package, name) is package.messages.__dict__[name]
    assert package.classify(ValueError()) is package.Verdict.OTHER


@pytest.mark.tier("slow")
def test_import_registers_only_the_documented_listeners():
    def listeners(*specs):
        command = [sys.executable, "-c", IMPORT_PACKAGES, *(generated(spec).__name__ for spec in specs)]
        return subprocess.check_output(command, env=environment(), text=True)

    everywhere = {f"{Pool} connect", f"{MySQLDialect} handle_error", f"{Session} after_transaction_create"}
    everywhere |= {f"{Engine} do_execute{suffix}" for suffix in ("", "many", "_no_params")}
    for_handlers = {f"{Session} before_attach"}
    for name, spec in SPECS.items():
        on_pg8000 = set() if "async" in name else {f"{pg8000.dialect} handle_error"}
        expected = everywhere | on_pg8000 | (for_handlers if "managed" in name else set())
        assert set(listeners(spec + NONE).splitlines()) == expected, name


@pytest.mark.combine("dialect", "mode")
@pytest.mark.parametrize("mode", [CALLER, MANAGED], ids=["caller", "managed"])
@pytest.mark.parametrize("dialect", WORDS)
def test_has_no_module_for_other_dialects(dialect, mode):
    sources = package_sources(f"inbox: orders\ndialects: [{dialect}]\nretention: 30d\n{mode}{NONE}")
    others = re.compile("|".join(words for name, words in WORDS.items() if name != dialect), re.IGNORECASE)
    assert [path for path in sources if others.search(path)] == []
    # A comment may compare one database with another.
    generated_code = "".join(text for path, text in sources.items() if not path.startswith("_core/"))
    code = re.sub(r'(?s:""".*?""")|# .*', "", generated_code)
    assert [line for line in code.splitlines() if others.search(line)] == []


def test_with_inbox_lists_the_inbox_once():
    """After a rename, S308's fix wraps the `[Base.metadata]` of an earlier release's env.py."""
    models = generated("inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: [credit]\n").models
    assert models.with_inbox([models.Base.metadata]) == [models.Base.metadata]


def test_init_defines_only_the_public_functions_and_exports_every_public_name(spec):
    package = generated(spec + NONE)
    body = ast.parse(package_sources(spec + NONE)["__init__.py"]).body
    functions = ["begin", "claim_credit"] if CALLER in spec else ["consume_credit"]
    assert [node.name for node in body if hasattr(node, "name")] == [*functions, "service_session"]
    own = {
        name for name, value in vars(package).items() if getattr(value, "__module__", "").startswith(package.__name__)
    }
    assert set(package.__all__) == {name for name in own if not name.startswith("_")}
