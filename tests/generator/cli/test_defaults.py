"""Every spec has the same defaults, and they never change an existing project's package."""

import pytest

from inboxgen.model.extras import Extra, extras_of
from tests.support.releases import Tree, recorded

UNNAMED = "dialects: [sqlite]\nconsumers: [credit]\nmigrations: none\n"
SPEC = f"inbox: orders\n{UNNAMED}"
ADDED_RUNTIME = "note: this edit adds a copy of the runtime to orders_inbox, for "


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def package_files(tree):
    return {path: text for path, text in tree.files().items() if path.startswith("orders_inbox/")}


def kind(tree):
    """Return the `runtime` and the extras that the lock file records."""
    inbox = tree.lock.inbox
    return "none" if inbox.standalone else "library" if inbox.installed_runtime else "copy", extras_of(inbox)


def test_naming_the_inbox_changes_nothing(tree, tmp_path_factory):
    unnamed = Tree(tmp_path_factory.mktemp("unnamed"))
    unnamed.generate(spec=UNNAMED)
    tree.generate(spec=SPEC)
    assert kind(tree) == ("none", [])
    assert package_files(tree) == package_files(unnamed)


@pytest.mark.parametrize(
    "option", ["dead_letters: {max_failures: 5}", "telemetry: true", "table: {schema: per-tenant}"]
)
def test_an_option_that_needs_the_runtime_gets_a_copy(tree, option):
    tree.generate(spec=f"{SPEC.replace('sqlite', 'postgresql')}{option}\n")
    assert kind(tree) == ("copy", list(Extra))


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("runtime: copy", ("copy", list(Extra))),
        ("runtime: library", ("copy", list(Extra))),
        ("telemetry: true", ("copy", list(Extra))),
        ("runtime: none", ("none", [])),
        ("extras: [scoped_session]", ("none", [Extra.SCOPED_SESSION])),
    ],
)
def test_an_omitted_setting_follows_the_lock_file(tree, settings, expected):
    tree.generate(spec=f"{SPEC}{settings}\n")
    tree.generate(spec=SPEC)
    assert kind(tree) == expected
    assert tree.inboxgen("check").code == 0
    assert tree.generate() == "orders.yaml: up to date\n"


def test_a_written_setting_overrides_the_lock_file(tree):
    tree.generate(spec=f"{SPEC}runtime: copy\n")
    tree.generate(spec=f"{SPEC}runtime: none\n")
    assert kind(tree) == ("none", list(Extra))  # The program may use any of them.
    tree.generate(spec=f"{SPEC}extras: []\n")
    assert kind(tree) == ("none", [])


def test_an_edit_that_adds_the_runtime_is_reported_once(tree):
    tree.generate(spec=SPEC)
    standalone = package_files(tree)
    edited = f"{SPEC}telemetry: true\n"
    assert f"{ADDED_RUNTIME}`telemetry`." in tree.generate("--dry-run", spec=edited)
    assert f"{ADDED_RUNTIME}`telemetry`." in tree.generate(spec=edited)
    assert ADDED_RUNTIME not in tree.generate(spec=f"{edited}retention: 30d\n")
    tree.generate(spec=f"{SPEC}runtime: none\nextras: []\n")
    assert package_files(tree) == standalone


@pytest.mark.parametrize("runtime", ["copy", "library"])
def test_a_runtime_that_the_spec_names_is_not_reported(tree, runtime):
    tree.generate(spec=SPEC)
    assert ADDED_RUNTIME not in tree.generate(spec=f"{SPEC}telemetry: true\nruntime: {runtime}\n")


def test_a_lost_lock_file_does_not_change_the_package(tree):
    tree.generate(spec=f"{SPEC}runtime: copy\n")
    (tree.root / "orders.lock").unlink()
    before = package_files(tree)
    assert tree.new(SPEC).code == 3
    assert package_files(tree) == before


@pytest.mark.parametrize(
    "name", ["caller", "key_change", "standalone_managed", "standalone_managed_unscoped", "standalone_completed"]
)
@pytest.mark.parametrize("version", ["0.20", "0.22"])
def test_a_released_project_keeps_its_package(tmp_path, version, name):
    tree = Tree.copy_of(recorded(version, name), tmp_path)
    spec, before, head = tree.spec, kind(tree), tree.lock.head
    assert tree.inboxgen("regenerate").code == 0
    assert (tree.spec, kind(tree), tree.lock.head) == (spec, before, head)
    assert [tree.inboxgen(*command).code for command in (["check"], ["diff", "orders.yaml"])] == [0, 0]
