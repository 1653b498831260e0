"""One rule finds the specs of every command."""

import re
import shutil

import pytest

from tests.support.alembic_projects import write
from tests.support.printed import commit_all
from tests.support.repositories import Repository

SPEC = "inbox: {0}\ntable: {0}\nruntime: none\nextras: []\ndialects: [sqlite]\nmigrations: none\nconsumers: [credit]\n"
UP_TO_DATE = "orders.yaml: up to date\n"
NONE_FOUND = "No inboxgen lock file was found"
COMMITTING_HANDLER = {"orders_inbox/handlers/credit.py": "def handle(session, message):\n    session.commit()\n"}


def generate(repository, path, name):
    write(repository.root, {path: SPEC.format(name)})
    answer = repository.inboxgen("new", path)
    assert answer.code == 0, answer.output


def edit(spec):
    spec.write_text(spec.read_text().replace("[credit]", "[credit, email]"))


def assert_usage_error(answer, text):
    assert answer.code == 2, answer.output
    assert text in answer.output


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    root = tmp_path_factory.mktemp("generated")
    write(root, {"pyproject.toml": "", "orders/api/routes.py": ""})
    generate(Repository(root), "orders.yaml", "orders")
    (root / ".git").mkdir()
    return root


@pytest.fixture
def shop(generated, tmp_path):
    return Repository(shutil.copytree(generated, tmp_path / "shop"))


@pytest.mark.parametrize("arguments", ["", ".", "./", "..", "orders", "orders/", "orders.lock", "orders.*"])
def test_each_form_names_the_spec_once(shop, arguments):
    for command in ("check", "regenerate"):
        assert shop.inboxgen(command, *arguments.split()).output == UP_TO_DATE
    (shop.root / "empty.db").touch()
    assert shop.inboxgen("verify", *arguments.split(), "--url", "sqlite:///empty.db").output.startswith("orders.yaml: ")
    edit(shop.root / "orders.yaml")
    assert "handlers/email.py" in shop.inboxgen("diff", *arguments.split()).output


def test_new_takes_a_name_or_a_lock_file_but_does_not_search(shop):
    assert shop.inboxgen("new", "orders").output == UP_TO_DATE
    assert shop.inboxgen("new", "orders.lock").output == UP_TO_DATE
    assert_usage_error(shop.inboxgen("new", "."), "the path is a directory")
    write(shop.root, {"billing.yml": SPEC.format("billing"), "billing.yaml": ""})
    assert_usage_error(shop.inboxgen("new", "billing"), "billing.yaml, billing.yml")
    (shop.root / "billing.yaml").unlink()
    assert "create billing.lock" in shop.inboxgen("new", "billing").output


def test_a_folder_with_specs_means_those(shop):
    generate(shop, "orders/billing.yaml", "billing")
    assert shop.inboxgen("check", "orders").output == "orders/billing.yaml: up to date\n"
    assert_usage_error(shop.inboxgen("check", "orders", "golden"), f"{NONE_FOUND} under 'golden'")
    for command in (["diff"], ["verify", "--url", "sqlite://"]):
        assert_usage_error(shop.inboxgen(*command), "orders/billing.yaml, orders.yaml")


def test_only_a_command_that_reads_looks_upward_and_only_without_an_argument(shop):
    inner = Repository(shop.root / "orders/api")
    assert inner.inboxgen("check").output == f"../../{UP_TO_DATE}"
    assert inner.inboxgen("lint").output == "no problems in 1 handler\n"
    assert inner.inboxgen("diff").code == 0
    assert_usage_error(inner.inboxgen("check", "."), NONE_FOUND)
    assert_usage_error(inner.inboxgen("regenerate"), NONE_FOUND)


@pytest.mark.parametrize("file", ["api/billing.yaml", "Billing.YML", "pyproject.toml", ".git"])
def test_looking_upward_stops_at_a_possible_spec_or_another_project(shop, file):
    (shop.root / "orders" / file).touch()
    assert_usage_error(Repository(shop.root / "orders/api").inboxgen("check"), NONE_FOUND)


@pytest.mark.parametrize("name", ["orders", "orders.json", "orders.YAML", "orders.yml"])
def test_a_lock_file_finds_a_spec_with_any_suffix(tmp_path, name):
    shop = Repository(tmp_path)
    generate(shop, name, "orders")
    write(tmp_path, COMMITTING_HANDLER)
    for arguments in ([], ["."], ["orders"], ["orders.lock"]):
        assert shop.inboxgen("check", *arguments).output == f"{name}: up to date\n"
        assert shop.inboxgen("lint", *arguments).code == 1
    assert_usage_error(shop.inboxgen("new", "orders.txt"), f"fix: pass {name}\n")

    with (tmp_path / "orders.lock").open("a") as lock:
        lock.write("damaged\n")
    assert "R401" in shop.inboxgen("check").output


def test_no_error_suggests_deleting_another_tools_lock_file(shop):
    write(shop.root, {"uv.lock": "version = 1\n"})
    assert_usage_error(shop.inboxgen("check", "uv"), "fix: check the path")


def test_lint_takes_a_folder_for_its_code(shop):
    write(shop.root, COMMITTING_HANDLER)
    assert "no handlers were found" in shop.inboxgen("lint", "orders").output


def test_a_tracked_spec_in_a_hidden_folder_is_skipped_with_a_warning(shop):
    generate(shop, ".config/billing.yaml", "billing")
    assert shop.inboxgen("check").output == UP_TO_DATE
    commit_all(shop.root)
    for command in ("check", "check .", "regenerate", "diff", "lint", "lint ."):
        answer = shop.inboxgen(*command.split())
        assert (answer.code, answer.output.count("warning: skipped .config/billing.yaml")) == (0, 1)
    assert "::warning file=.config/billing.yaml::" in shop.inboxgen("check", "--format", "github").output
    for hidden in (".config", ".config/billing.yaml"):
        assert shop.inboxgen("check", ".", hidden).output == f"{UP_TO_DATE}.config/billing.yaml: up to date\n"


@pytest.mark.parametrize(("arguments", "warnings"), [([], 1), (["."], 1), (["vendor"], 0), (["vendor/orders"], 0)])
def test_regenerate_warns_when_a_search_makes_it_write_into_another_checkout(shop, generated, arguments, warnings):
    nested = shutil.copytree(generated, shop.root / "vendor")
    assert "warning" not in shop.inboxgen("regenerate", *arguments).output
    edit(nested / "orders.yaml")
    edit(shop.root / "orders.yaml")
    output = shop.inboxgen("regenerate", *arguments).output
    assert re.findall(r"(\S+), which is in another Git checkout", output) == ["vendor/orders.yaml"] * warnings
    assert (nested / "orders_inbox/handlers/email.py").exists()


@pytest.mark.parametrize("argument", ["", "-"])
def test_an_empty_argument_is_not_the_current_folder(shop, argument):
    assert_usage_error(shop.inboxgen("regenerate", argument), "cannot be empty or standard input")


def test_init_takes_its_path_as_it_is(shop):
    assert_usage_error(shop.inboxgen("init", "."), "'.' is a directory")
    assert "should end in .yaml" in shop.inboxgen("init", "billing").output
    assert (shop.root / "billing").is_file()
