"""A revision killed at any statement can be rerun, and duplicates are rejected throughout."""

from pathlib import Path

import pytest

from tests.conftest import missing
from tests.databases.migrations.cases import CASES
from tests.databases.migrations.databases import database
from tests.databases.migrations.killed import kill_everywhere
from tests.databases.migrations.repositories import repository
from tests.support.servers import NoServer

# A revision is one transaction on SQLite; all the rest is in `tests.databases.migrations.stress`.
ONE_PER_FAMILY = [("remove_key_column", "postgresql"), ("rename_table", "mariadb")]


@pytest.mark.parametrize(("name", "engine"), ONE_PER_FAMILY, ids=str)
def test_revision_can_be_rerun_after_a_kill_at_each_statement(name: str, engine: str, tmp_path: Path) -> None:
    case = CASES[name]
    try:
        with database(engine, tmp_path) as where:
            deaths = list(kill_everywhere(case, repository(name), where))
            assert deaths
            assert not [death for death in deaths if death.accepted]
    except NoServer as error:
        missing(str(error))
