"""An application model can reference a marker and be used by a handler, in any import order."""

from pathlib import Path

import pytest

from tests.product.examples.concurrency_test_runner import repository
from tests.support.alembic_projects import run_python

SHOP = """
from sqlalchemy import ForeignKey
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, relationship

from smallest_inbox import Marker

class Base(DeclarativeBase):
    pass

class Credit(Base):
    __tablename__ = "credit"
    id: Mapped[int] = mapped_column(primary_key=True)
    marker_id: Mapped[int] = mapped_column(ForeignKey(Marker.id))
    marker: Mapped[Marker] = relationship(Marker)
"""
DELIVER = """
from uuid import uuid4
from sqlalchemy import create_engine, select
from sqlalchemy.orm import Session, sessionmaker

engine = create_engine("sqlite:///shop.db")
Marker.metadata.create_all(engine)
Base.metadata.create_all(engine)
print(consume_credit(sessionmaker(engine), MessageKey(message_id=uuid4()), {}).outcome.name)
with Session(engine) as session:
    assert session.scalars(select(Credit)).one().marker.consumer == "credit"
"""
# The imports are at module level, as in a real application.
HANDLER = """
from shop import Credit, Marker
from sqlalchemy import select

def handle(session, message):
    session.add(Credit(marker=session.scalars(select(Marker)).one()))
"""
IMPORTS = ("from shop import Base, Credit, Marker", "from smallest_inbox import MessageKey, consume_credit")


@pytest.mark.parametrize("imports", [IMPORTS, IMPORTS[::-1]], ids=("model first", "package first"))
def test_a_model_refers_to_a_marker(imports: tuple[str, ...], tmp_path: Path) -> None:
    repository("smallest", tmp_path)
    (tmp_path / "smallest_inbox" / "handlers" / "credit.py").write_text(HANDLER)
    (tmp_path / "shop.py").write_text(SHOP)
    completed = run_python(tmp_path, "\n".join((*imports, DELIVER)))
    assert (completed.status, completed.stdout) == (0, "PROCESSED\n"), completed.stderr
