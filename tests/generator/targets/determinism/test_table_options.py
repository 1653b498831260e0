"""MySQL's table options have one order, whichever order SQLAlchemy emits them in."""

import pytest
from sqlalchemy import DDL

from inboxgen.model import MYSQL_DIALECTS
from inboxgen.schema import compile_ddl


@pytest.mark.combine("dialect", "options")
@pytest.mark.parametrize("dialect", sorted(MYSQL_DIALECTS))
@pytest.mark.parametrize("options", ["ENGINE=InnoDB COMMENT='A note.'", "COMMENT='A note.' ENGINE=InnoDB"])
def test_the_engine_comes_before_the_comment(dialect, options):
    compiled = compile_ddl(DDL(f"CREATE TABLE inbox (\n\tid BIGINT\n){options}"), dialect)
    assert compiled == "CREATE TABLE inbox (\n    id BIGINT\n) ENGINE=InnoDB COMMENT='A note.'"
