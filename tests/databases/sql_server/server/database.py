"""The files through which a test and the server process share a database."""

import json
import sqlite3
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Database:
    folder: Path

    def connect(self):
        connection = sqlite3.connect(
            self.folder / "rows.db", isolation_level=None, timeout=30, detect_types=sqlite3.PARSE_DECLTYPES
        )
        connection.execute("PRAGMA synchronous = OFF")
        return connection

    def query(self, sql, *parameters):
        """Execute SQLite's SQL on the committed rows."""
        with closing(self.connect()) as connection:
            return connection.execute(sql, parameters).fetchall()

    def settings(self):
        path = self.folder / "settings.json"
        return json.loads(path.read_text()) if path.exists() else {}

    def configure(self, **settings):
        """Set `key_name`, `key_is_constraint`, `procedures`, `ignore_dup_key`, `instead_of_insert`, `language`,
        `login_error` or `engine_edition`.
        """
        draft = self.folder / "draft.json"
        draft.write_text(json.dumps(self.settings() | settings))
        draft.replace(self.folder / "settings.json")

    def script(self, pattern, *responses):
        """Answer a session's batches that match `pattern` with `responses` in turn, and then execute them again.

        A response is a list of rows, or a dictionary with the `number` and `text` of an error.
        """
        self.configure(script=self.settings().get("script", {}) | {pattern: responses})

    def record(self, sql, depth):
        with (self.folder / "batches.jsonl").open("a") as log:
            log.write(json.dumps([sql, depth]) + "\n")

    def batches(self):
        """Return each batch that was received, with the @@TRANCOUNT before it."""
        *lines, _incomplete = (self.folder / "batches.jsonl").read_text().split("\n")
        return [json.loads(line) for line in lines]
