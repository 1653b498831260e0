"""Serves an endpoint with FastAPI."""

from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Mapping
from contextlib import asynccontextmanager
from functools import partial
from inspect import isawaitable, iscoroutinefunction
from typing import Any, Protocol

from fastapi import APIRouter, Request, Response
from fastapi.concurrency import run_in_threadpool
from fastapi.routing import APIRoute
from starlette.requests import ClientDisconnect
from starlette.types import Message

from . import requests
from .replies import Reply, unanswered, unverified
from .settings import WebhookSettings
from .tenant_secrets import Secrets, route_name, usable_secrets

Verify = Callable[[Request], bool | Response | Awaitable[bool | Response]]
SecretsOf = Callable[..., Secrets | Awaitable[Secrets]]
OnGet = Callable[[Request], Response | Awaitable[Response | None] | None]
_RESPONSES = {
    401: "The request failed verification",
    413: "The request exceeds a size limit",
    422: "The event cannot be processed",
    503: "Send the event again later",
}


class TenantVerify(Protocol):
    """The `verify` of a spec that reads a parameter of the URL."""

    def __call__(
        self, request: Request, /, *, secrets: list[str]
    ) -> bool | Response | Awaitable[bool | Response]:
        """Return whether one of the secrets has signed the request."""
        ...


class AsyncEndpoint(Protocol):
    """An endpoint that does not block the event loop."""

    settings: WebhookSettings

    async def check_at_startup(self) -> None:
        """Log a missing table. Raise AtomicityError for a mistake in the wiring."""

    async def receive(self, request: requests.Request) -> Reply:
        """Process a request."""
        ...


def build_router(
    endpoint: AsyncEndpoint,
    routes: Mapping[str, str],
    verify: Verify | TenantVerify | None,
    on_get: OnGet | None,
    *,
    checks_at_startup: bool = False,
) -> APIRouter:
    """Return a router for `routes`, which has the consumer of each path."""
    settings = endpoint.settings

    @asynccontextmanager
    async def lifespan(_app: object) -> AsyncGenerator[None, None]:
        await endpoint.check_at_startup()
        yield

    responses: dict[int | str, dict[str, Any]] = {
        status: {"description": text} for status, text in _RESPONSES.items()
    }
    if settings.deliveries.has_table:
        del responses[422]
    router = APIRouter(
        tags=[settings.name],
        responses=responses,
        route_class=_limited_route(settings),
        lifespan=lifespan if checks_at_startup else None,
    )
    for path, consumer in routes.items():
        name = path.removeprefix("/")
        view = _view(endpoint, consumer, verify)
        for method in settings.methods:
            router.add_api_route(
                path,
                view,
                methods=[method],
                name=name,
                status_code=settings.success_status,
                response_class=Response,  # Otherwise OpenAPI promises a JSON body.
                include_in_schema=method == "POST",
            )
        if on_get:
            get_view = _get_view(settings, consumer, on_get)
            router.add_api_route(path, get_view, name=name, include_in_schema=False)
    return router


def _view(
    endpoint: AsyncEndpoint, consumer: str, verify: Callable[..., object] | None
) -> Callable[[Request], Awaitable[Response]]:
    tenants = endpoint.settings.tenants

    async def receive(request: Request) -> Response:
        if tenants is None:
            return await verify_and_receive(request, {})
        values = tenants.values_in(consumer, request.path_params)
        if isinstance(values, Reply):
            return _response(values)
        try:
            secrets = usable_secrets(await _call(partial(tenants.lookup, **values)))
        except Exception as error:
            return _response(tenants.failed(consumer, values, error))
        if not secrets:
            return _response(tenants.unknown(consumer, values))
        return await verify_and_receive(request, values, secrets=secrets)

    async def verify_and_receive(
        request: Request, values: Mapping[str, str], **arguments: object
    ) -> Response:
        verdict = verify is None or await _call(partial(verify, request, **arguments))
        if isinstance(verdict, Response):
            return verdict
        if verdict is not True:
            route = route_name(consumer, values)
            return _response(unverified(endpoint.settings.log, route, verdict))
        headers = request.headers.items()
        body = await request.body()
        verified = requests.Request.of(consumer, request.method, headers, body, values)
        return _response(await endpoint.receive(verified))

    return receive


def _get_view(
    settings: WebhookSettings, consumer: str, on_get: OnGet
) -> Callable[[Request], Awaitable[Response]]:
    """Return a view without the endpoint, so that a GET cannot become a delivery."""

    async def answer(request: Request) -> Response:
        response = await _call(partial(on_get, request))
        if isinstance(response, Response):
            return response
        return _response(unanswered(settings.log, consumer))

    return answer


async def _call(function: Callable[[], object]) -> object:
    """Call the application's function. A plain one may block, so it gets a thread."""
    if iscoroutinefunction(function):
        return await function()
    result = await run_in_threadpool(function)
    return await result if isawaitable(result) else result


class _BodyTooLarge(Exception):
    """The body exceeds the limit."""


def _limited_route(settings: WebhookSettings) -> type[APIRoute]:
    """Return a class, because FastAPI builds the routes again to include a router."""

    class LimitedRoute(APIRoute):
        """Reads the body before any dependency can consume it, or read it unlimited."""

        def get_route_handler(
            self,
        ) -> Callable[[Request], Coroutine[Any, Any, Response]]:
            handler = super().get_route_handler()

            async def read_and_handle(request: Request) -> Response:
                try:
                    request = await _with_body(request, settings)
                except _BodyTooLarge:
                    return _response(settings.body_too_large(self.name))
                except ClientDisconnect:
                    return Response(status_code=400)
                return await handler(request)

            return read_and_handle

    return LimitedRoute


async def _with_body(request: Request, settings: WebhookSettings) -> Request:
    """Return the request with its body cached. Stop reading at the limit."""
    if settings.announces_too_much(request.headers.get("content-length", "")):
        raise _BodyTooLarge
    size = 0

    async def receive() -> Message:
        nonlocal size
        message = await request.receive()
        size += len(message.get("body", b""))
        if size > settings.max_body_bytes:
            raise _BodyTooLarge
        return message

    limited = Request(request.scope, receive)
    limited.state.raw_body = await limited.body()  # for a `verify` that cannot await
    return limited


def _response(reply: Reply) -> Response:
    return Response(reply.body, reply.status, reply.headers)
