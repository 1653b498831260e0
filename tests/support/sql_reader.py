"""Parses SQL into tables, keys and statement summaries, so that the dialects' output can be compared.

sqlglot is used only for parsing. Transpiling with it can change the meaning of a unique index.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

import sqlglot
from sqlglot import TokenType, exp
from sqlglot.errors import ParseError, TokenError

from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect

_DML = (exp.Insert, exp.Update, exp.Delete)
_READABLE = (exp.Create, exp.Drop, exp.Query, *_DML, exp.Comment, exp.Declare, exp.Execute)
# Commands that sqlglot cannot parse, and that are accepted as they are.
_COMMANDS = re.compile(r"((?:RELEASE |ROLLBACK TO )?SAVEPOINT|RELEASE|CLOSE|SHOW CREATE TABLE|PRAGMA) ([\w.`]+)")
_BATCH_END = re.compile(r"^GO$", re.MULTILINE)


class UnreadableSql(Exception):
    """A statement could not be parsed completely. The message contains the statement."""


@dataclass(frozen=True, slots=True)
class Column:
    """A column definition. `type` is sqlglot's dialect-independent name. Undeclared attributes are empty."""

    name: str
    type: str
    nullable: bool
    collation: str = ""
    charset: str = ""
    identity: bool = False


@dataclass(frozen=True, slots=True)
class Key:
    """A key or index. `kind` is "primary", "constraint", "index" (unique) or "non-unique", and `name` may be empty."""

    name: str
    kind: str
    columns: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Table:
    """A table and its keys, including those from CREATE INDEX. `engine` is the MySQL storage engine."""

    schema: str
    name: str
    columns: tuple[Column, ...]
    keys: tuple[Key, ...]
    engine: str = ""


@dataclass(frozen=True, slots=True)
class Shape:
    """A summary of a statement.

    `columns` are those it writes or selects, and `compared` those in its WHERE clause. `modifiers` are clauses that
    change its meaning: ON CONFLICT, locks, table hints and RETURNING. Columns and parameters are in statement order.
    """

    verb: str
    table: str
    columns: tuple[str, ...] = ()
    compared: tuple[str, ...] = ()
    parameters: tuple[str, ...] = ()
    modifiers: tuple[str, ...] = ()


def split(script: str, dialect: Dialect) -> tuple[str, ...]:
    """Split a script into statements, without surrounding comments, terminators or batch separators.

    Raises UnreadableSql for an unterminated literal or comment.
    """
    text = _BATCH_END.sub("", script)
    statements = []
    first = -1
    last = -1
    try:
        tokens = sqlglot.tokenize(text, read=DATABASES[dialect].sqlglot_dialect)
    except TokenError as error:
        raise UnreadableSql(str(error)) from error
    for token in tokens:
        if token.token_type is TokenType.SEMICOLON:
            statements.append(text[first : last + 1])
            first = -1
            continue
        if first < 0:
            first = token.start
        last = token.end
    return (*statements, text[first : last + 1]) if first >= 0 else tuple(statements)


def parse(statement: str, dialect: Dialect) -> exp.Expression | None:
    """Return a statement's syntax tree, or None for one of `_COMMANDS`. Raises UnreadableSql for anything else."""
    if _COMMANDS.fullmatch(statement):
        return None
    try:
        trees = sqlglot.parse(statement, read=DATABASES[dialect].sqlglot_dialect)
    except (ParseError, TokenError) as error:
        raise UnreadableSql(f"{statement}: {error}") from error
    match trees:
        case [exp.Expression() as tree] if isinstance(tree, _READABLE) and not tree.find(exp.Command):
            return tree
    raise UnreadableSql(statement)


def read_tables(script: str, dialect: Dialect) -> tuple[Table, ...]:
    """Return the tables that a script creates. Raises UnreadableSql for bad SQL or an index on an unknown table."""
    tables: dict[tuple[str, str], Table] = {}
    for statement in split(script, dialect):
        tree = parse(statement, dialect)
        if not isinstance(tree, exp.Create):
            continue
        if tree.kind == "TABLE":
            table = _read_table(tree)
            tables[table.schema, table.name] = table
        else:
            qualified_name, key = _read_index(tree)
            if qualified_name not in tables:
                raise UnreadableSql(statement)
            known = tables[qualified_name]
            tables[qualified_name] = Table(known.schema, known.name, known.columns, (*known.keys, key), known.engine)
    return tuple(tables.values())


def read_shape(statement: str, dialect: Dialect) -> Shape:
    """Summarize an INSERT, UPDATE, DELETE, SELECT, DROP or command. Raises UnreadableSql for anything else."""
    if command := _COMMANDS.fullmatch(statement):
        return Shape(command[1], command[2].replace("`", ""))
    tree = parse(statement, dialect)
    target = next(tree.find_all(exp.Table), None) if tree else None
    if tree is None or target is None:
        raise UnreadableSql(statement)
    where = (target.parent_select or tree).args.get("where")
    columns = tree.this.expressions if isinstance(tree, exp.Insert) else tree.expressions
    if isinstance(tree, exp.Update):
        columns = [assignment.this for assignment in columns]
    return Shape(
        verb=tree.key.upper(),
        table=".".join(part.name for part in target.parts),
        columns=tuple((column.this if isinstance(tree, exp.Update) else column).name for column in columns),
        compared=tuple(column.name for column in where.find_all(exp.Column, bfs=False)) if where else (),
        parameters=tuple(str(parameter.this) for parameter in tree.find_all(exp.Placeholder, bfs=False)),
        modifiers=tuple(_modifiers(tree, dialect)),
    )


def _modifiers(tree: exp.Expression, dialect: Dialect) -> Iterator[str]:
    for node in tree.find_all(exp.OnConflict, exp.Lock, exp.WithTableHint, exp.Returning):
        yield " ".join(node.sql(dialect=DATABASES[dialect].sqlglot_dialect).split())
    if tree.args.get("ignore"):
        yield "IGNORE"


def _read_table(tree: exp.Create) -> Table:
    target: exp.Table = tree.this.this
    columns = []
    keys = []
    for part in tree.this.expressions:
        if isinstance(part, exp.ColumnDef):
            columns.append(_read_column(part))
            if part.find(exp.PrimaryKeyColumnConstraint):
                keys.append(Key("", "primary", (part.name,)))
        else:
            keys.append(_read_constraint(part))
    engine = tree.find(exp.EngineProperty)
    return Table(target.db, target.name, tuple(columns), tuple(keys), engine.name if engine else "")


def _read_column(part: exp.ColumnDef) -> Column:
    not_null = part.find(exp.NotNullColumnConstraint)
    collation = part.find(exp.CollateColumnConstraint)
    charset = part.find(exp.CharacterSetColumnConstraint)
    declared: exp.DataType = part.args["kind"]
    identity = part.find(exp.AutoIncrementColumnConstraint, exp.GeneratedAsIdentityColumnConstraint)
    return Column(
        name=part.name,
        type=_read_type(declared),
        nullable=not_null.args.get("allow_null", False) if not_null else identity is None,
        collation=collation.this.name if collation else "",
        charset=charset.name if charset else "",
        identity=identity is not None,
    )


def _read_type(declared: exp.DataType) -> str:
    arguments = ", ".join(argument.sql() for argument in declared.expressions)
    return f"{declared.this.value}({arguments})" if arguments else str(declared.this.value)


def _read_constraint(part: exp.Expression) -> Key:
    match part:
        case exp.Constraint(expressions=[exp.PrimaryKey() as key]):
            return Key(part.name, "primary", _column_names(key.expressions))
        case exp.Constraint(
            expressions=[exp.PrimaryKeyColumnConstraint(), exp.ClusteredColumnConstraint(this=columns)]
        ):
            return Key(part.name, "primary", _column_names(columns))
        case exp.Constraint(
            expressions=[exp.UniqueColumnConstraint(this=exp.NonClusteredColumnConstraint(this=columns))]
        ):
            return Key(part.name, "constraint", _column_names(columns))
        case exp.Constraint(expressions=[exp.UniqueColumnConstraint() as key]):
            return Key(part.name, "constraint", _column_names(key.this.expressions))
        case exp.UniqueColumnConstraint(this=exp.Schema() as key):
            return Key(key.this.name, "index", _column_names(key.expressions))
    raise UnreadableSql(part.sql())


def _read_index(tree: exp.Create) -> tuple[tuple[str, str], Key]:
    index: exp.Index = tree.this
    table: exp.Table = index.args["table"]
    parameters: exp.IndexParameters = index.args["params"]
    kind = "index" if tree.args.get("unique") else "non-unique"
    if kind == "index" and parameters.args.get("where"):
        raise UnreadableSql(tree.sql())
    return (table.db, table.name), Key(index.name, kind, _column_names(parameters.args["columns"]))


def _column_names(columns: list[exp.Expression]) -> tuple[str, ...]:
    """Return a key's column names. Raises UnreadableSql for an expression, a prefix or a descending column."""
    names = []
    for column in columns:
        plain = column.this if isinstance(column, exp.Ordered) and not column.args.get("desc") else column
        if not isinstance(plain, exp.Column | exp.Identifier):
            raise UnreadableSql(column.sql())
        names.append(plain.name)
    return tuple(names)
