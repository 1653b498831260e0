"""Run the README's example to its end on PostgreSQL."""

import shutil

import pytest
from sqlalchemy import NullPool, create_engine

from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, read_page
from tests.support.printed import printed_command
from tests.support.trees import tree

DOCUMENTED_URL = "postgresql+psycopg://postgres@localhost/shop"


@pytest.mark.slow
def test_the_example_stores_one_credit(postgresql_url, tmp_path):
    # test_pages.py checks that the README's earlier commands generate this tree.
    terminal = Terminal(shutil.copytree(tree("orders"), tmp_path / "orders-demo"))
    url = postgresql_url.set(drivername="postgresql+psycopg")
    _, steps = read_page("../README.md").split("Create the table")
    migrate, handler, script, output, edit, diff = blocks(steps)
    assert DOCUMENTED_URL in migrate.text

    terminal.run(migrate.text.replace(DOCUMENTED_URL, url.render_as_string(hide_password=False)))
    terminal.follow(handler)
    terminal.follow(script)
    terminal.run("python deliver.py")

    assert terminal.output == output.text
    with create_engine(url, poolclass=NullPool).connect() as connection:
        assert connection.exec_driver_sql("SELECT account, amount FROM credit").all() == [(7, 10)]

    terminal.run(edit.text, exit_code=1)
    terminal.follow(diff)
    assert terminal.output == read_page("../golden/orders-add_column.diff")
    check = printed_command(steps, "inboxgen check")
    terminal.run(check, exit_code=1)
    terminal.run(printed_command(steps, "inboxgen new"))
    terminal.run(check)
