"""A schedule is the order of the actors' steps. It is printed as a table, with a column for each actor."""

from typing import NamedTuple

from tests.product.interleavings.explorer.actors import Action

_LABEL_WIDTH = 52


class Step(NamedTuple):
    actor: str
    action: Action = Action.CONTINUE

    @property
    def is_fault(self):
        return self.action is not Action.CONTINUE


def format_table(names, steps, labels):
    rows = [list(names)]
    for step, label in zip(steps, labels, strict=True):
        cell = step.action.value + label.replace("|", "/")[:_LABEL_WIDTH]
        rows.append([cell if name == step.actor else "" for name in names])
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join(f"| {' | '.join(map(str.ljust, row, widths, strict=True))} |" for row in rows)


def parse_table(table):
    """Return the steps of a printed schedule. Only the column and the action of each row matter."""
    names, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.strip().splitlines())
    return [Step(name, _action_of(cell)) for row in rows for name, cell in zip(names, row, strict=True) if cell]


def _action_of(cell):
    faults = (Action.CRASH, Action.LOSE_REPLY)
    return next((action for action in faults if cell.startswith(action.value)), Action.CONTINUE)
