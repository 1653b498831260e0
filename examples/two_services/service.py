"""Sets up a service in a temporary folder and database, and runs its commands."""

import os
import shutil
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sqlalchemy import Engine, NullPool, create_engine, text

HERE = Path(__file__).parent


class Service:
    """A project with a generated package and a database of its own."""

    def __init__(self, name: str, folder: Path, engine: Engine) -> None:
        self._package = f"{name}_inbox"
        self._folder = folder
        self._engine = engine
        self._environment = os.environ | {"DATABASE_URL": engine.url.render_as_string(hide_password=False)}
        self.log = folder / "log"

    def build(self, spec: str, handler: str) -> None:
        """Generate the package, migrate the database, and add the handler."""
        shutil.copy(HERE / spec, self._folder)
        shutil.copy(HERE / "contracts.py", self._folder)  # instead of installing it
        self.run("inboxgen", "new", spec, "--init-alembic")
        self.run("alembic", "upgrade", "head")
        shutil.copy(HERE / handler, self._folder / self._package / "handlers")

    def run(self, module: str, *arguments: str) -> str:
        """Run a Python tool, and return its output. Exit if it fails."""
        command = [sys.executable, "-m", module, *arguments]
        tool = subprocess.run(command, cwd=self._folder, env=self._environment, capture_output=True, text=True)
        if tool.returncode:
            raise SystemExit(tool.stdout + tool.stderr)
        return tool.stdout

    @contextmanager
    def running(self, *arguments: str) -> Iterator[None]:
        """Run one of the package's commands until the block ends."""
        command = [sys.executable, "-m", self._package, *arguments]
        with self.log.open("a") as log:
            process = subprocess.Popen(command, cwd=self._folder, env=self._environment, stdout=log, stderr=log)
        try:
            yield
        finally:
            process.terminate()
            process.wait()

    def execute(self, statement: str) -> None:
        """Execute and commit a statement."""
        with self._engine.begin() as connection:
            connection.execute(text(statement))

    def number(self, query: str) -> int:
        """Return the number that a query selects."""
        with self._engine.connect() as connection:
            return int(connection.execute(text(query)).scalar_one())


@contextmanager
def temporary_service(name: str, handler: str) -> Iterator[Service]:
    """Build the service that `<name>.yaml` describes, and remove it afterwards."""
    with tempfile.TemporaryDirectory(prefix=f"{name}-") as folder, temporary_database(name) as engine:
        service = Service(name, Path(folder), engine)
        service.build(f"{name}.yaml", handler)
        yield service


@contextmanager
def temporary_database(prefix: str) -> Iterator[Engine]:
    """Create a database on the server at DATABASE_URL, and drop it afterwards."""
    name = f"{prefix}_example_{uuid.uuid4().hex[:8]}"
    server = create_engine(os.environ["DATABASE_URL"], isolation_level="AUTOCOMMIT", poolclass=NullPool)
    with server.connect() as connection:
        connection.execute(text(f"CREATE DATABASE {name}"))
        try:
            yield create_engine(server.url.set(database=name), poolclass=NullPool)
        finally:
            connection.execute(text(f"DROP DATABASE {name} WITH (FORCE)"))
