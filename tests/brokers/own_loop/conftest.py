import shutil
from contextlib import ExitStack, closing
from functools import cache

import psycopg
import pytest

from tests.brokers.own_loop.harness import EXAMPLE, FAULTY_ERROR_LISTENER, PAYMENTS, Service
from tests.support.generated import python_path
from tests.support.printed import run_command


@pytest.fixture(scope="session")
def generate(tmp_path_factory):
    """Provide a function that returns the folder in which a spec's text was generated."""

    @cache
    def generate(spec):
        folder = tmp_path_factory.mktemp("own_loop")
        (folder / "spec.yaml").write_text(spec)
        run_command("inboxgen new spec.yaml", cwd=folder)
        return folder

    return generate


@pytest.fixture
def own_loop(generate, postgresql_url, tmp_path):
    """Provide a function that returns the `Service` of a loop such as "on_pika", with no instance started.

    `spec` replaces the example's spec, and `files` maps the names of its files to other contents.
    """

    def own_loop(loop, broker, *, spec=None, files=None, service_class=Service):
        folder = shutil.copytree(EXAMPLE, tmp_path / "example")
        for name, text in (files or {}).items():
            (folder / name).write_text(text)
        for business_code in folder.glob("payments*.py"):
            business_code.write_text(business_code.read_text() + FAULTY_ERROR_LISTENER)
        script = folder / f"{loop}.py"
        suffix = next((suffix for suffix in ("_async", "_batch") if f"payments{suffix}" in script.read_text()), "")
        generated = generate(spec or (folder / f"orders{suffix}.yaml").read_text())

        address = postgresql_url.render_as_string(hide_password=False)
        database = stack.enter_context(psycopg.connect(address, autocommit=True))
        schemas = list(generated.rglob("schema.sql"))
        (schema,) = [path for path in schemas if len(schemas) == 1 or "postgresql" in path.parts]
        database.execute(schema.read_text())
        database.execute(PAYMENTS)

        variables = {"DATABASE_URL": address.replace(":", "+psycopg:", 1), "PYTHONPATH": python_path(generated)}
        return stack.enter_context(closing(service_class(script, broker, database, variables)))

    with ExitStack() as stack:
        yield own_loop
