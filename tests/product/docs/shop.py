"""The application that the guides describe."""

from alembic import command
from alembic.config import Config

DB = """
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

SessionLocal = sessionmaker(create_engine("sqlite:///shop.db"))

def get_db():
    with SessionLocal() as session:
        yield session
"""
MODELS = """
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

class Base(DeclarativeBase):
    pass

class Payment(Base):
    __tablename__ = "payment"
    id: Mapped[int] = mapped_column(primary_key=True)
    account: Mapped[str]
    amount: Mapped[int]
"""
FILES = {
    "requirements.txt": "alembic\ncelery\nfastapi\nsqlalchemy\n",
    "shop/__init__.py": "",
    "shop/db.py": DB,
    "shop/models.py": MODELS,
}


def write_application(directory):
    (directory / "shop").mkdir()
    for name, text in FILES.items():
        (directory / name).write_text(text)
    ini = directory / "alembic.ini"
    command.init(Config(str(ini)), str(directory / "migrations"))
    ini.write_text(ini.read_text().replace("driver://user:pass@localhost/dbname", "sqlite:///shop.db"))
    env = directory / "migrations/env.py"
    metadata = "from shop.models import Base\ntarget_metadata = Base.metadata"
    env.write_text(env.read_text().replace("target_metadata = None", metadata))
