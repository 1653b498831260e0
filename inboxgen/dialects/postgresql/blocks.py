"""PL/pgSQL blocks, which make a condition and its step one statement."""

from collections.abc import Sequence

from inboxgen.dialects.layout import continued_literal, indented


class Block(str):
    """A DO statement. Its `body` can also be part of a larger block."""

    body: str


def block(*lines: str, variables: Sequence[str] = ()) -> Block:
    """Return a DO statement. `lines` and `variables` have their terminators."""
    body = "\n".join(lines)
    declarations = indented("\n".join(variables))
    code = f"DECLARE\n{declarations}\nBEGIN\n" if variables else "BEGIN\n"
    code += f"{indented(body)}\nEND"
    # A backfill value can contain dollar signs.
    tag = "$$"
    while tag in code:
        tag = f"{tag[:-1]}x$"
    statement = Block(f"DO {tag} {code} {tag}")
    statement.body = f"{code};" if variables else body
    return statement


def inside_block(statement: str) -> str:
    """Return a statement as lines for `block`."""
    return statement.body if isinstance(statement, Block) else f"{statement};"


def when(condition: str, *lines: str) -> str:
    """Return the lines that run `lines` if the condition holds."""
    body = indented("\n".join(lines))
    return f"IF {condition} THEN\n{body}\nEND IF;"


def refuse_if(condition: str, message: str) -> str:
    """Return the lines that raise an error if the condition holds."""
    literal = continued_literal(message).replace("\n", "\n      ")
    return when(condition, f"RAISE {literal};")
