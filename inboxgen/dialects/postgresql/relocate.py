"""Renaming or moving the table on PostgreSQL, with a compatibility view for the previous release."""

from inboxgen.dialects.alter import TABLE_PRIVILEGES, Names
from inboxgen.dialects.grants import operator_step
from inboxgen.dialects.layout import indented
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql import citus
from inboxgen.dialects.postgresql.alter import Alter
from inboxgen.dialects.postgresql.blocks import block, inside_block, refuse_if, when
from inboxgen.dialects.steps import BEFORE_MIGRATING
from inboxgen.model import Inbox

_SERVER_VERSION = "current_setting('server_version_num')::int"


class Relocate(Alter):
    """Renames or moves the table on PostgreSQL."""

    may_ignore_table_case = False

    def move(self, old: Inbox, new: Inbox, renamed: Names) -> list[str]:
        before = old.table
        after = new.table
        statements = [citus.abort_rename(self.table_name(old))]
        if before.name != after.name:
            statements.append(f"ALTER TABLE {self.table_name(old)} RENAME TO {self.quoted(after.name)}")
        if before.schema != after.schema:
            statements.append(self._set_schema(self.in_schema(before, after.name), after.schema))
        table = self.table_name(new)
        statements += [
            f"ALTER TABLE {table} RENAME COLUMN {self.quoted(old_name)} TO {self.quoted(new_name)}"
            for old_name, new_name in renamed
        ]
        if before.primary_key != after.primary_key:
            statements.append(self._rename_primary_key(new, after.primary_key))
        return [*statements, *self.rename_key(new, old.dedup, new.dedup.name)]

    def keep_old_name(self, old: Inbox, new: Inbox, columns: Names) -> list[str]:
        view = self.table_name(old)
        create = f"CREATE VIEW {view} AS\n{self.compatibility_view_query(new, columns)}"
        table = self.table_name(new)
        return self._unless_one_table(old, new, _abort_bypass(table), create, self._copy_access(view, table))

    def drop_old_name(self, old: Inbox, new: Inbox, renamed: Names) -> list[str]:
        return self._unless_one_table(old, new, f"DROP VIEW IF EXISTS {self.table_name(old)}")

    def manual_steps(self, old: Inbox, new: Inbox) -> str:
        # Table privileges move with the table, but the new schema needs its own USAGE grant.
        if not new.table.schema or old.table.schema == new.table.schema:
            return ""
        grant = f"GRANT USAGE ON SCHEMA {self.quoted(new.table.schema)}"
        heading = f"{BEFORE_MIGRATING}, grant the application's role access to the schema:"
        return "\n".join([heading, f"{grant} TO consumer_user;", *operator_step(new, BEFORE_MIGRATING, [grant])])

    def _unless_one_table(self, old: Inbox, new: Inbox, *statements: str) -> list[str]:
        """Skip the statements if the table's new schema is the default one. SET SCHEMA then does nothing by itself."""
        if not (new.table.schema and self.may_be_one_table(old, new)):
            return list(statements)
        return [block(when(f"current_schema() <> {text(new.table.schema)}", *map(inside_block, statements)))]

    def _set_schema(self, table: str, schema: str | None) -> str:
        move = f"ALTER TABLE {table} SET SCHEMA "
        if schema:
            return move + self.quoted(schema)
        return block(f"EXECUTE {text(move)} || quote_ident(current_schema());")

    def _rename_primary_key(self, inbox: Inbox, name: str) -> str:
        """Rename the primary key. Its current name is looked up, because the table may have been adopted."""
        table = self.table_name(inbox)
        find = f"SELECT conname FROM pg_constraint\nWHERE conrelid = {text(table)}::regclass AND contype = 'p'"
        rename = (
            f"EXECUTE {text(f'ALTER TABLE {table} RENAME CONSTRAINT ')}\n"
            f"    || quote_ident(primary_key) || {text(f' TO {self.quoted(name)}')};"
        )
        return block(
            when(f"primary_key <> {text(name)}", rename), variables=[f"primary_key text := (\n{indented(find)}\n);"]
        )

    def _copy_access(self, view: str, table: str) -> str:
        """Give each role the same access through the view as to the table.

        The SQL tests the version, because a script is written without a connection.
        """
        privileges = ", ".join(text(privilege) for privilege in TABLE_PRIVILEGES)
        return block(
            "-- By default, a view bypasses the table's row-level security.",
            when(f"{_SERVER_VERSION} >= 150000", f"ALTER VIEW {view} SET (security_invoker = true);"),
            "-- The view gets the privileges of the table.",
            "FOR item IN",
            "    SELECT acl.* FROM pg_class, aclexplode(relacl) AS acl",
            f"    WHERE oid = {text(table)}::regclass",
            f"    AND privilege_type IN ({privileges})",
            "LOOP",
            f"    EXECUTE 'GRANT ' || item.privilege_type || {text(f' ON {view} TO ')}",
            "        || CASE item.grantee WHEN 0 THEN 'PUBLIC'",
            "        ELSE item.grantee::regrole::text END;",
            "END LOOP;",
            variables=["item record;"],
        )


def _abort_bypass(table: str) -> str:
    """Abort before a view is created that would open a table with row-level security to other roles."""
    is_secured = f"(SELECT relrowsecurity FROM pg_class WHERE oid = {text(table)}::regclass)"
    message = (
        "Before PostgreSQL 15, the view that a rename needs would bypass row-level security. "
        "Upgrade the server, or see inboxgen explain docs/migrations.md."
    )
    return block(refuse_if(f"{_SERVER_VERSION} < 150000\nAND {is_secured}", message))
