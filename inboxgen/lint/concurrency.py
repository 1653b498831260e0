"""Find calls that hand the session to a thread or a task."""

import ast
import re
from collections.abc import Sequence

from inboxgen.lint.database import Transaction
from inboxgen.lint.effects import enqueues_task
from inboxgen.lint.values import Call, Function, Instance, Scope, Value

_THREAD = re.compile(
    r"threading\.(Thread|Timer)|multiprocessing\.Process|(gevent|eventlet)\.spawn"
    r"|.*(Executor\(\)|Pool\(\)|executor)\.(submit|map|starmap|apply_async)"
    r"|.*\.(run_in_executor|start_soon)|.*BackgroundTasks\(\)\.add_task"
)
_TASK = re.compile(r"asyncio\b.*\.(create_task|ensure_future|run_coroutine_threadsafe)")
_COMPREHENSION = ast.ListComp | ast.SetComp | ast.GeneratorExp


def sharing_calls(calls: Sequence[Call], transaction: Transaction) -> list[Call]:
    """Return the calls that let the session be used concurrently, or after the handler returns."""
    spawns = [call for call in calls if _passes_session(call, transaction)]
    return [call for call in spawns if not _runs_alone(call, spawns)]


def _passes_session(call: Call, transaction: Transaction) -> bool:
    name = call.target.name
    takes_coroutines = name == "asyncio.gather" or bool(_TASK.fullmatch(name))
    if not (takes_coroutines or _THREAD.fullmatch(name) or enqueues_task(call)):
        return False
    arguments = [*call.node.args, *(keyword.value for keyword in call.node.keywords)]
    carriers = [node for node in arguments if _carries(node, call.scope, transaction, takes_coroutines)]
    if name == "asyncio.gather":
        return len(carriers) > 1 or any(isinstance(node, ast.Starred) for node in carriers)
    return bool(carriers)


def _carries(node: ast.AST, scope: Scope, transaction: Transaction, is_coroutine: bool = False) -> bool:
    """Return whether an argument contains the session itself, as opposed to data that was read through it."""
    value = scope.value_of(node)
    if isinstance(node, ast.Call) and (is_coroutine or value.name == "functools.partial()"):
        return any(_carries(child, scope, transaction) for child in ast.iter_child_nodes(node))
    if isinstance(node, ast.Tuple | ast.List | ast.Dict | ast.Starred | ast.keyword | _COMPREHENSION):
        return any(_carries(child, scope, transaction, is_coroutine) for child in ast.iter_child_nodes(node))
    if isinstance(node, ast.Name) and is_coroutine:
        origin = next((other for other, result in scope.values.items() if result is value), node)
        return not isinstance(origin, ast.Name) and _carries(origin, scope, transaction, is_coroutine)
    operations = [transaction.operation(held) for held in _held_values(value)]
    return any(
        operation in ("", "add", "execute", "exec", "flush", "get", "scalar", "scalars") for operation in operations
    )


def _held_values(value: Value) -> list[Value]:
    """Return the variables that a closure uses, or the attributes that a bound method uses."""
    if not isinstance(value, Function):
        return [value]
    nodes = list(ast.walk(value.node))
    if isinstance(value.receiver, Instance):
        used = {node.attr for node in nodes if isinstance(node, ast.Attribute)}
        return [held for name, held in value.receiver.attributes.items() if name in used]
    if not value.scope.function:
        return []
    used = {node.id for node in nodes if isinstance(node, ast.Name)}
    used -= {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    used -= {node.arg for node in nodes if isinstance(node, ast.arg)}
    return [held for name, held in value.scope.variables.items() if name in used]


def _runs_alone(call: Call, spawns: list[Call]) -> bool:
    """Return whether the call starts the only task that has the session, and its function waits for that task."""
    if call.method == "gather":
        return False
    awaited = [node.value for node in call.scope.values if isinstance(node, ast.Await)]
    if call.node in awaited:
        return True
    is_repeated = any(
        site.scope is call.scope and isinstance(site.node, ast.For | ast.AsyncFor | ast.While | _COMPREHENSION)
        for site in call.context
    )
    if is_repeated or any(other.scope is call.scope and other is not call for other in spawns):
        return False
    if re.search(r"TaskGroup\(\)|task_group\(\)", call.target.name):
        return True
    task = call.site.value
    return any(call.scope.value_of(node) is task for expression in awaited for node in ast.walk(expression))
