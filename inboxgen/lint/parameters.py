"""Resolve what a function's parameters declare: their types, and their FastAPI dependencies."""

import ast
import re

from inboxgen.lint.flow import Flow
from inboxgen.lint.tracer import Tracer
from inboxgen.lint.values import Caller, Function, Literal, Scope, Value, ancestry

_SESSION_TYPE = re.compile(r"(sqlalchemy|sqlmodel)[\w.]*\.((Async)?Session|(async_)?scoped_session)")
# The application's own session classes and untyped parameters can be recognized only by convention.
_SESSION_CONVENTION = re.compile(r"(_?session|db|db_session)(:.*)?|\w+: .*Session\w*'?")
_RESPONSE_TYPE = re.compile(r"(fastapi|starlette)(\.responses)?\.Response")


def parameters_of(scope: Scope) -> list[ast.arg]:
    """Return the named parameters of a scope's function."""
    if not scope.function:
        return []
    signature = scope.function.args
    return [*signature.posonlyargs, *signature.args, *signature.kwonlyargs]


def declared_type(parameter: ast.arg, scope: Scope, tracer: Tracer) -> Value:
    """Return the class in a parameter's annotation, without quotes, aliases, `Annotated` and `Optional`."""
    declared = tracer.peek(parameter.annotation, scope) if parameter.annotation else Value()
    if isinstance(declared, Literal) and isinstance(declared.constant, str):
        try:
            declared = tracer.peek(ast.parse(declared.constant, mode="eval").body, scope)
        except (SyntaxError, ValueError):
            return Value()
    while True:
        match declared.inputs:
            case [Value(name="typing.Annotated" | "typing_extensions.Annotated"), Value(inputs=[inner, *_])]:
                declared = inner
            case [Value(name="typing.Optional"), inner] | [inner, Literal(constant=None)]:
                declared = inner
            case _:
                return declared


def is_session(parameter: ast.arg, scope: Scope, tracer: Tracer) -> bool:
    """Return whether a parameter of a function that is defined in `scope` takes a session."""
    if _SESSION_CONVENTION.fullmatch(ast.unparse(parameter)):
        return True
    return bool(_SESSION_TYPE.fullmatch(declared_type(parameter, scope, tracer).name))


def is_response(name: str, scope: Scope, tracer: Tracer) -> bool:
    """Return whether a variable is the parameter through which a FastAPI route sets its status."""
    return any(
        _RESPONSE_TYPE.fullmatch(declared_type(parameter, scope.parent, tracer).name)
        for parameter in parameters_of(scope)
        if parameter.arg == name and scope.parent
    )


def has_committing_dependency(scope: Scope, tracer: Tracer, sessions: tuple[Value, ...]) -> bool:
    """Return whether one of the sessions is a parameter with FastAPI's `Depends`, whose generator commits it."""
    if not (scope.function and scope.parent):
        return False
    signature = scope.function.args
    declarations = [
        *zip(reversed(signature.args), reversed(signature.defaults), strict=False),
        *zip(signature.kwonlyargs, signature.kw_defaults, strict=True),
        *((parameter, parameter.annotation) for parameter in parameters_of(scope)),
    ]
    for parameter, declaration in declarations:
        if declaration and scope.variables.get(parameter.arg) in sessions:
            for value in ancestry(tracer.peek(declaration, scope.parent)):
                dependency = value.inputs[1] if value.name == "fastapi.Depends()" and value.inputs[1:] else None
                if isinstance(dependency, Function):
                    return _commits_after_yield(dependency, tracer.fork())
    return False


def _commits_after_yield(generator: Function, tracer: Tracer) -> bool:
    entry = Caller(generator.node, generator.scope)
    tracer.run(generator, [], {"*": Value()}, entry)
    scope = tracer.callees[entry]
    flow = Flow(tracer, scope, {})
    resumed = flow.after_yield.get(scope)
    steps = flow.reachable([resumed] if resumed else [], lambda _: False)
    return any(step.call.is_commit for step in steps if step.call)
