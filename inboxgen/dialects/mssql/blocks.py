"""Control flow and dynamic SQL in T-SQL."""

from inboxgen.dialects.layout import QUOTED_WIDTH, indented, message_lines, wrap
from inboxgen.dialects.mssql.catalog import unicode

# The width of dynamic SQL, which `wrap` cannot break later. It fits at the deepest indentation of a revision.
_DYNAMIC_WIDTH = 64


def sequence(*statements: str) -> str:
    """Join statements into one batch."""
    return ";\n".join(statements)


def when(condition: str, statement: str) -> str:
    """Run a single `statement` if the condition holds."""
    return f"IF {condition}\n{indented(statement)}"


def block_when(condition: str, *statements: str) -> str:
    """Run several statements if the condition holds."""
    return f"IF {condition}\nBEGIN\n{indented(sequence(*statements))};\nEND"


def dynamic(sql: str) -> str:
    """Return an EXEC of `sql`, which has its own variables and is compiled only when it runs."""
    literal = unicode("\n" + indented(wrap(sql, _DYNAMIC_WIDTH)))
    return f"EXEC ({literal})"


def refuse_if(condition: str, name: str, message: str) -> str:
    """Raise `message` if the condition holds. THROW accepts no expression, so a long one is the variable `name`."""
    if len(message) <= QUOTED_WIDTH:
        return when(condition, f"THROW 50003, {unicode(message)}, 1")
    text = "\n+ ".join(map(unicode, message_lines(message)))
    return sequence(f"DECLARE @{name} nvarchar(2048) =\n{indented(text)}", when(condition, f"THROW 50003, @{name}, 1"))


class IndexBuild(str):
    """A conditional index build, before and after which it is safe to commit. `online` is its online form."""

    online: str


def index_build(statement: str, online: str) -> IndexBuild:
    """Return a build that has both forms."""
    build = IndexBuild(statement)
    build.online = online
    return build


def build_if(condition: str, ddl: str) -> IndexBuild:
    """Build an index if the condition holds."""
    # EXEC defers compilation, because the same batch may add the columns:
    # https://learn.microsoft.com/sql/t-sql/language-elements/sql-server-utilities-statements-go
    return index_build(when(condition, dynamic(ddl)), when(condition, dynamic(f"{ddl}\n    WITH (ONLINE = ON)")))
