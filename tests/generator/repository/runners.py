"""Applications that run their revisions without the `alembic` command, or apply its `--sql` output."""

import subprocess

from tests.generator.repository import entry_points
from tests.generator.repository.life import Application, tables, url_text
from tests.support.alembic_projects import ProcessResult
from tests.support.forks import call


class _RunsInPython(Application):
    """Calls `migrate` in a child process that can import the application."""

    def run(self, command, override=""):
        name, *targets = command.split()
        arguments = (name, targets, [override] if override else [])
        result = call(entry_points.in_application, self.migrate, str(self.tree.root), self.environment, arguments)
        return ProcessResult(*result)


class SharedConnection(_RunsInPython):
    """The application's `migrate.py` passes its own connection to env.py."""

    migrate = staticmethod(entry_points.own_script)


class FlaskMigrate(_RunsInPython):
    """`flask db`, with Flask-Migrate."""

    migrate = staticmethod(entry_points.flask_migrate)


class FlaskAlembic(_RunsInPython):
    """Flask-Alembic's methods, as in `flask shell`."""

    migrate = staticmethod(entry_points.flask_alembic)


class ScriptRunner(Application):
    """Applies the output of `--sql` with the database's command-line client."""

    def run(self, command, override=""):
        name, _, target = command.partition(" ")
        if name == "check":
            return super().run(command)
        versions = self.sql("SELECT version_num FROM alembic_version") if "alembic_version" in tables(self.url) else []
        printed = super().run(f"{name} {':'.join((*versions, target))} --sql", override)
        assert printed.status == 0, printed.stderr
        done = subprocess.run(
            self._client(), input=printed.stdout, capture_output=True, text=True, timeout=60, check=False
        )
        return ProcessResult(done.returncode, done.stdout, done.stderr)

    def _client(self):
        """Return the documented command, which stops at the first error."""
        url = self.url
        if url.get_backend_name() == "postgresql":
            return ["psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", url_text(url.set(drivername="postgresql"))]
        login = f"--password={url.password}" if url.password else "--loose-skip-ssl"
        return [
            "mysql",
            f"--host={url.host}",
            f"--port={url.port or 3306}",
            f"--user={url.username}",
            login,
            url.database,
        ]
