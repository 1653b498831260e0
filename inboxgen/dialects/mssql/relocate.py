"""Renaming or moving the table on SQL Server, with a synonym or view for the previous release."""

from dataclasses import replace

from inboxgen.dialects.alter import TABLE_PRIVILEGES, Names
from inboxgen.dialects.layout import exists
from inboxgen.dialects.literals import text
from inboxgen.dialects.mssql.alter import Alter
from inboxgen.dialects.mssql.blocks import block_when, dynamic, when
from inboxgen.dialects.mssql.catalog import object_id, unicode
from inboxgen.model import Inbox

# SQL Server stores a view's text with its comments. CREATE VIEW fails if a view without this one has the name.
_VIEW_MARK = "/*inboxgen*/"


class Relocate(Alter):
    """Renames or moves the table on SQL Server."""

    def move(self, old: Inbox, new: Inbox, renamed: Names) -> list[str]:
        before = old.table
        after = new.table
        missing = f"{object_id(self.table_name(new), 'U')} IS NULL"
        key = replace(new.dedup, name=old.dedup.name)
        statements = []
        if before.name != after.name:
            rename = f"EXEC sp_rename {unicode(self.table_name(old))}, {unicode(after.name)}"
            statements.append(when(missing, rename))
        if before.schema != after.schema:
            statements.append(self._transfer(self.in_schema(before, after.name), new, missing))
        statements += self._rename_columns(new, renamed)
        if before.primary_key != after.primary_key:
            statements += self._rename_primary_key(new, after.primary_key)
        return [*statements, *self.rename_key(new, key, new.dedup.name)]

    def keep_old_name(self, old: Inbox, new: Inbox, columns: Names) -> list[str]:
        alias = self.table_name(old)
        table = self.table_name(new)
        if any(old_name != new_name for old_name, new_name in columns):
            # CREATE VIEW must be the only statement in its batch.
            view = f"CREATE VIEW {alias} AS {_VIEW_MARK} {self.compatibility_view_query(new, columns)}"
            definition = f"OBJECT_DEFINITION({object_id(alias, 'V')})"
            is_missing = f"ISNULL(CHARINDEX({unicode(_VIEW_MARK)}, {definition}), 0) = 0"
            create = dynamic(view)
        else:
            is_missing = "NOT " + exists(
                f"SELECT 1 FROM sys.synonyms WHERE object_id = {object_id(alias, 'SN')}\n"
                f"AND OBJECT_ID(base_object_name) = {object_id(table, 'U')}"
            )
            create = f"CREATE SYNONYM {alias} FOR {table}"
        statements = [when(is_missing, create), self._copy_grants(alias, table)]
        if not self.may_be_one_table(old, new):
            return statements
        names_differ = f"ISNULL(OBJECT_ID({unicode(alias)}), 0) <> OBJECT_ID({unicode(table)})"
        return [block_when(names_differ, *statements)]

    def drop_old_name(self, old: Inbox, new: Inbox, renamed: Names) -> list[str]:
        alias = self.table_name(old)
        type_code, kind = ("V", "VIEW") if renamed else ("SN", "SYNONYM")
        return [when(f"{object_id(alias, type_code)} IS NOT NULL", f"DROP {kind} {alias}")]

    def manual_steps(self, old: Inbox, new: Inbox) -> str:
        if old.table.schema == new.table.schema:
            return ""
        return "Privileges on the table move with it. Grant those on its old schema again before deploying."

    def _transfer(self, source: str, new: Inbox, condition: str) -> str:
        """Move the table to its new schema, and restore the permissions that ALTER SCHEMA drops."""
        schema = unicode(new.table.schema) if new.table.schema else "SCHEMA_NAME()"
        move = f"N'ALTER SCHEMA ' + QUOTENAME({schema}) + {unicode(f' TRANSFER {source}')}"
        return (
            "DECLARE @permissions nvarchar(max) = (\n"
            "    SELECT STRING_AGG(CAST(CONCAT(\n"
            "        IIF(state = 'W', N'GRANT', state_desc) COLLATE DATABASE_DEFAULT, N' ', permission_name,\n"
            f"        {unicode(f' ON {self.table_name(new)}')},\n"
            "        N' (' + QUOTENAME(COL_NAME(major_id, minor_id)) + N')',\n"
            "        N' TO ', QUOTENAME(USER_NAME(grantee_principal_id)),\n"
            "        IIF(state = 'W', N' WITH GRANT OPTION', N'')\n"
            "    ) AS nvarchar(max)), N'; ') WITHIN GROUP (ORDER BY minor_id)\n"
            f"    FROM sys.database_permissions WHERE class = 1 AND major_id = {object_id(source, 'U')}\n"
            ");\n"
            f"DECLARE @move nvarchar(max) = {move};\n" + block_when(condition, "EXEC (@move)", "EXEC (@permissions)")
        )

    def _rename_columns(self, inbox: Inbox, renamed: Names) -> list[str]:
        """Rename columns. Their indexes follow automatically."""
        table = self.table_name(inbox)
        return [
            when(
                self._lacks_column(inbox, new_name),
                f"EXEC sp_rename {unicode(f'{table}.{self.quoted(old_name)}')}, {unicode(new_name)}, N'COLUMN'",
            )
            for old_name, new_name in renamed
        ]

    def _rename_primary_key(self, inbox: Inbox, name: str) -> list[str]:
        """Rename the primary key. Its current name is looked up, because the table may have been adopted."""
        table = self.table_name(inbox)
        return [
            "DECLARE @key nvarchar(max) = (\n"
            f"    SELECT {unicode(f'{table}.')} + QUOTENAME(name) FROM sys.key_constraints\n"
            f"    WHERE parent_object_id = OBJECT_ID({unicode(table)}) AND type = 'PK' AND name <> {unicode(name)}\n"
            f");\nIF @key IS NOT NULL\n    EXEC sp_rename @key, {unicode(name)}, N'INDEX'"
        ]

    def _copy_grants(self, alias: str, table: str) -> str:
        privileges = ", ".join(text(privilege) for privilege in TABLE_PRIVILEGES)
        return (
            "DECLARE @grants nvarchar(max) = (\n"
            "    SELECT STRING_AGG(CAST(\n"
            f"        N'GRANT ' + permission_name + {unicode(f' ON {alias} TO ')}\n"
            "            + QUOTENAME(USER_NAME(grantee_principal_id))\n"
            "    AS nvarchar(max)), N'; ')\n"
            "    FROM sys.database_permissions\n"
            f"    WHERE class = 1 AND major_id = OBJECT_ID({unicode(table)}) AND minor_id = 0 AND state IN ('G', 'W')\n"
            f"        AND permission_name IN ({privileges})\n"
            ");\nEXEC (@grants)"
        )
