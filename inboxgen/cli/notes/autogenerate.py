"""Warn, once for each set of tables, of an inbox that Alembic's autogenerate cannot match with its model."""

from inboxgen.model import Inbox
from inboxgen.model.choices import BUILT_IN_SCHEMAS
from inboxgen.model.partitions import table_prefix
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.reading import read_text
from inboxgen.repository.revisions.discovery import environment_folders
from inboxgen.repository.revisions.env_script import ENV
from inboxgen.spec.paths import absolute


def autogenerate_warning(inbox: Inbox, plan: Plan) -> str:
    """Say how to hide the tables from autogenerate, whenever there is a new one to hide."""
    return _named_schema_warning(inbox, plan) if inbox.migrations.enabled else _no_revisions_warning(inbox, plan)


def _no_revisions_warning(inbox: Inbox, plan: Plan) -> str:
    previous = plan.previous
    # A database keeps the previous tables until it is migrated.
    condition = _is_other_table([previous, inbox] if previous else [inbox])
    was_printed = previous and not previous.migrations.enabled and condition == _is_other_table([previous])
    if was_printed or not environment_folders(absolute(plan.repository.root)):
        return ""
    return (
        "warning: with `migrations: none`, Alembic's autogenerate drops the inbox if it manages the same database\n"
        "  fix: in env.py, remove any import of this package's `with_inbox` and its calls, and pass this to "
        "`context.configure`, or add its condition to your own `include_object`: "
        f"`include_object=lambda item, name, kind, *_: kind != 'table' or {condition}`\n"
    )


def _is_other_table(inboxes: list[Inbox]) -> str:
    """Return a Python expression that is true unless `name` is a table of these inboxes."""
    tables = dict.fromkeys(table.name for inbox in inboxes for table in (inbox.table, *inbox.side_tables))
    condition = f"name not in {list(tables)}"
    # Autogenerate sees each partition as a table.
    if prefix := next((table_prefix(inbox) for inbox in inboxes if inbox.table.partitioning), None):
        return f"({condition} and not name.startswith({prefix!r}))"
    return condition


def _named_schema_warning(inbox: Inbox, plan: Plan) -> str:
    """Only the database knows its default schema, so one hook covers both cases, and the warning does not last."""
    schema = inbox.table.schema
    if schema is None or schema in BUILT_IN_SCHEMAS.values():
        return ""
    was_printed = plan.previous and set(_full_names(inbox)) <= set(_full_names(plan.previous))
    # `doubtful_metadata` is a lasting warning, with a fix of its own.
    if was_printed or plan.doubtful_metadata or not _may_miss_schema(plan, schema):
        return ""
    is_unqualified = f"name in {[table.name for table in (inbox.table, *inbox.side_tables)]}"
    if inbox.table.partitioning:
        is_unqualified = f"({is_unqualified} or name.startswith({table_prefix(inbox)!r}))"
    hook = f"skip_{inbox.module.rpartition('.')[2]}"
    return (
        f"warning: {ENV} does not seem to include the schema {schema}, so Alembic's autogenerate can create the inbox "
        "again, or drop it if that is the connection's default schema\n"
        "  fix: define this function, with your own hook in place of your_hook. If you have the function already, "
        f"update only its conditions. Pass `include_object={hook}` where you passed your hook, such as "
        "to Migrate(), or else to the `context.configure` that has `connection=`. "
        "Setting include_schemas instead could drop the tables of other schemas\n"
        f"    def {hook}(item, name, kind, reflected, model):\n"
        f"        if kind == 'table' and item.fullname in {_full_names(inbox)}:\n"
        "            return False\n"
        f"        if kind == 'table' and model is None and reflected and {is_unqualified}:\n"
        "            return False\n"
        "        return your_hook(item, name, kind, reflected, model)  # If you have no hook, return True.\n"
    )


def _full_names(inbox: Inbox) -> list[str]:
    return [f"{inbox.table.schema}.{table.name}" for table in (inbox.table, *inbox.side_tables)]


def _may_miss_schema(plan: Plan, schema: str) -> bool:
    """Return whether the user's env.py lacks `include_schemas`, or limits it to other schemas."""
    if plan.environment is None:
        return False
    path = f"{plan.environment.script_folder}/{ENV}"
    if any(step.path == path for step in plan.changes):  # A new env.py includes the schema.
        return False
    text = read_text(plan.repository.locate(path))
    names_schema = f'"{schema}"' in text or f"'{schema}'" in text
    return "include_schemas" not in text or ("include_name" in text and not names_schema)
