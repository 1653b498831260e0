"""Database servers that belong to one test or module, which may therefore reconfigure and crash them."""

import getpass
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from sqlalchemy import URL, exc

from tests.conftest import missing
from tests.databases.topology.waiting import wait_until
from tests.support.servers import DOWNLOADS, autocommit_engine
from tests.support.shared_folders import shared_folder

# Most servers do not run as root.
USER = "nobody" if os.name == "posix" and os.geteuid() == 0 else None
MYSQLD = DOWNLOADS / "bin/mysqld"
_PORTS = iter(random.SystemRandom().sample(range(20000, 25000), 500))


def free_port():
    """Return a port below the ephemeral range, so that no client takes it before the server does."""
    for port in _PORTS:
        with suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port
    pytest.fail("no free port")


def program(name):
    folders = [os.environ["PATH"], "/usr/sbin", *map(str, Path("/usr/lib/postgresql").glob("*/bin"))]
    return shutil.which(name, path=os.pathsep.join(folders)) or missing(f"{name} is not installed")


def _copy_with_owner(source, target):
    subprocess.run(["cp", "-Rp", source, target], check=True)


class Server:
    """A server process with a temporary folder. Subclasses provide `command`, `url` and perhaps `initialize`."""

    stop_signal = "SIGKILL"  # A name, because Windows lacks these signals, and the fast tests import this module.
    user = USER

    def __init__(self):
        self.folder = Path(tempfile.mkdtemp())
        self.data = self.folder / "data"
        self.process = None
        if self.user:
            shutil.chown(self.folder, self.user)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.crash()
        shutil.rmtree(self.folder, ignore_errors=True)

    def create(self):
        """Copy a new data folder, which is much faster than `initialize`. That runs once per test run."""
        template = shared_folder(f"servers/{type(self).__name__}", self._save_new_data)
        _copy_with_owner(template / "data", self.data)

    @classmethod
    def _save_new_data(cls, folder):
        with cls() as server:
            server.initialize()
            _copy_with_owner(server.data, folder / "data")

    def start(self, *options):
        log = self.folder / "log"
        with log.open("a") as output:
            command = [*self.command(), *options]
            self.process = subprocess.Popen(command, user=self.user, cwd=self.folder, stdout=output, stderr=output)

        def is_ready():
            assert self.process.poll() is None, log.read_text()
            with suppress(exc.DBAPIError):
                return self.sql("SELECT 1")

        wait_until(is_ready)

    def crash(self):
        if self.process:
            self.process.send_signal(signal.Signals[self.stop_signal])
            self.process.wait()

    def sql(self, *statements):
        """Run the statements, and return the first column of the last one."""
        with autocommit_engine(self.url()).connect() as connection:
            for statement in statements:
                result = connection.exec_driver_sql(statement)
            return result.scalars().all() if result.returns_rows else []

    def _run(self, name, *arguments):
        command = [program(name), *arguments]
        done = subprocess.run(command, user=self.user, cwd=self.folder, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


class PostgreSQL(Server):
    """Listens only on a Unix socket in its folder."""

    stop_signal = "SIGQUIT"  # immediate shutdown, which also ends the backends

    def initialize(self):
        self._run("initdb", "-D", self.data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")

    def copy_from(self, primary):
        source = f"host={primary.folder} port=5432 user=postgres application_name=standby"
        self._run("pg_basebackup", "-D", self.data, "-d", source, "-RNC", "--slot=standby", "--checkpoint=fast")

    def command(self):
        return [program("postgres"), "-D", self.data, "-k", self.folder, "-p", "5432", "-h", "", "-B", "16MB"]

    def url(self, driver="psycopg", user="postgres"):
        query = {"unix_sock": f"{self.folder}/.s.PGSQL.5432"} if driver == "pg8000" else {"host": str(self.folder)}
        return URL.create(f"postgresql+{driver}", username=user, database="postgres", query=query)


class PgBouncer(Server):
    """Pools by transaction, rotates the server connections, and does not track prepared statements."""

    url = PostgreSQL.url

    def __init__(self, server):
        super().__init__()
        self.server = server

    def command(self):
        settings = [
            "[databases]",
            f"postgres = host={self.server.folder} user=postgres",
            "[pgbouncer]",
            f"unix_socket_dir = {self.folder}",
            "listen_port = 5432",
            "auth_type = any",
            "pool_mode = transaction",
            "default_pool_size = 3",
            "server_round_robin = 1",
        ]
        version = subprocess.check_output([program("pgbouncer"), "--version"], text=True).split()[1]
        if tuple(map(int, version.split(".")[:2])) >= (1, 21):
            settings.append("max_prepared_statements = 0")
        config = self.folder / "pgbouncer.ini"
        config.write_text("\n".join(settings))
        config.chmod(0o644)
        return [program("pgbouncer"), config]


class Pgpool(Server):
    """Sends writes to the primary, and every read that it can to the standby."""

    stop_signal = "SIGINT"  # fast shutdown, which also ends its child processes
    url = PostgreSQL.url

    def __init__(self, primary, standby):
        super().__init__()
        self.primary = primary
        self.standby = standby

    def command(self):
        # Each version ignores the names that it does not know.
        folders = ("socket_dir", "unix_socket_directories", "pcp_socket_dir", "wd_ipc_socket_dir", "logdir", "work_dir")
        settings = dict.fromkeys(folders, self.folder) | {
            "backend_clustering_mode": "streaming_replication",
            "listen_addresses": "",
            "port": 5432,
            "pcp_listen_addresses": "",
            "pid_file_name": self.folder / "pgpool.pid",
            "pool_passwd": "",
            "sr_check_user": "postgres",
            "num_init_children": 8,
            "backend_hostname0": self.primary.folder,
            "backend_port0": 5432,
            "backend_weight0": 0,
            "backend_hostname1": self.standby.folder,
            "backend_port1": 5432,
            "backend_weight1": 1,
        }
        config, empty = self.folder / "pgpool.conf", self.folder / "empty"
        config.write_text("".join(f"{name} = '{value}'\n" for name, value in settings.items()))
        empty.touch()
        for path in (config, empty):
            path.chmod(0o644)
        return [program("pgpool"), "--dont-detach", "--discard-status", "-f", config, "-F", empty, "-a", empty]


class MariaDB(Server):
    def __init__(self):
        super().__init__()
        self.port = free_port()
        self._options = ["--no-defaults", f"--datadir={self.data}", f"--tmpdir={self.folder}"]
        self._options += ["--innodb-log-file-size=8M", "--innodb-use-native-aio=0"]

    def initialize(self):
        self._run("mariadb-install-db", *self._options, "--auth-root-authentication-method=normal", "--force")

    def command(self):
        network = ["--bind-address=127.0.0.1", f"--port={self.port}", f"--socket={self.folder}/socket"]
        return [program("mariadbd"), *self._options, *network, f"--server-id={self.port}"]

    def url(self):
        return URL.create("mariadb+pymysql", username="root", host="127.0.0.1", port=self.port, database="test")


class MySQL(Server):
    """Listens only on a Unix socket in its folder. `settings` also apply to `create`, which fixes some of them."""

    user = None  # Another user may not be able to read the download.

    def __init__(self, *settings):
        if not MYSQLD.exists():
            missing("MySQL is not installed: run .ci/services start mysql")
        super().__init__()
        self.settings = settings

    def create(self):
        self._run(*self.command(), "--initialize-insecure")

    def command(self):
        return [
            *(MYSQLD, "--no-defaults", f"--user={getpass.getuser()}"),
            "--collation-server=utf8mb4_0900_ai_ci",  # Oracle's default, which conda-forge's build does not have
            f"--datadir={self.data}",
            f"--tmpdir={self.folder}",
            f"--socket={self.folder}/socket",
            *("--skip-networking", "--mysqlx=OFF"),
            # These shorten the start.
            *("--skip-log-bin", "--performance-schema=OFF", "--innodb-doublewrite=OFF"),
            *("--innodb-flush-method=nosync", "--innodb-redo-log-capacity=8M"),
            *self.settings,
        ]

    def url(self):
        return URL.create("mysql+pymysql", username="root", query={"unix_socket": f"{self.folder}/socket"})


@contextmanager
def postgresql_server():
    with PostgreSQL() as server:
        server.create()
        server.start()
        yield server
