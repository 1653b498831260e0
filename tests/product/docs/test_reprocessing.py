"""Run deployment.md's script that finds or deletes one marker."""

import shlex
import sys
from datetime import datetime
from typing import get_type_hints
from uuid import uuid4

import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.orm import Session

from tests.product.docs.classifier_recipe import SPECS
from tests.support.generated import generated
from tests.support.pages import blocks, section
from tests.support.printed import printed_command

GUIDE = section("deployment.md", "Find or reprocess a message")
FIND = printed_command(GUIDE, "python marker.py")
DELETE = printed_command(GUIDE, "python marker.py", "--delete")
DRIVERS = ["sqlite+pysqlite", "postgresql+psycopg", "mysql+pymysql", "mariadb+pymysql"]


@pytest.mark.tier("slow")
@pytest.mark.parametrize("spec", ["index", "ef-core"])
@pytest.mark.parametrize("engine_url", DRIVERS, indirect=True)
def test_deleting_a_marker_repeats_one_message_for_one_consumer(engine_url, spec, monkeypatch, capsys):
    package = generated(SPECS[spec].replace("[credit]", "{billing: {stored_as: credit}, email: {}}"))
    id_type = get_type_hints(package.MessageKey)["message_id"]
    (block,) = blocks(GUIDE)
    script = block.text.replace("=message_id)", "=id_type(message_id))")  # A reader converts the id to the key's type.
    engine = create_engine(engine_url, poolclass=NullPool)
    package.Marker.metadata.create_all(engine)
    monkeypatch.setitem(sys.modules, "orders_inbox", package)
    monkeypatch.setenv("DATABASE_URL", engine_url.render_as_string(hide_password=False))
    wanted, other = str(uuid4()), str(uuid4())

    def claims(message_id):
        key = package.MessageKey(message_id=id_type(message_id))
        with Session(engine) as session, session.begin():
            return package.claim_billing(session, key), package.claim_email(session, key)

    def run(command):
        monkeypatch.setattr("sys.argv", shlex.split(command.replace("MESSAGE_ID", wanted))[1:])
        variables = {"id_type": id_type}
        exec(script, variables)
        variables["connection"].engine.dispose()
        return capsys.readouterr().out.strip()

    assert claims(other) == (True, True)
    assert run(FIND) == "no marker"
    assert claims(wanted) == (True, True)
    assert datetime.fromisoformat(run(FIND))

    assert run(DELETE) == "1 deleted"

    assert run(FIND) == "no marker"
    assert claims(wanted) == (True, False)
    assert claims(other) == (False, False)
