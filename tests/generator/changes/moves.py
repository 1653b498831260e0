"""A spec whose table the tests move or rename, and the objects that a database then has."""

from sqlalchemy import create_engine, inspect

SPEC = "inbox: orders\ndialects: [{}]\nconsumers: [credit]\nkey: {{message_id: ascii(40)}}\n"


def in_schema(schema):
    return f"table: {{name: inbox, schema: {schema}, was: inbox}}\n"


def objects(url):
    """Return the views, and the columns and indexes of each table."""
    engine = create_engine(url)
    catalog = inspect(engine)
    tables = {
        table: sorted(item["name"] for item in (*catalog.get_columns(table), *catalog.get_indexes(table)))
        for table in catalog.get_table_names()
        if table != "alembic_version"
    }
    views = catalog.get_view_names()
    engine.dispose()
    return views, tables
