"""Serves an endpoint with Flask."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Protocol, cast

from flask import Blueprint, Flask, Request, abort, current_app, request
from flask.blueprints import BlueprintSetupState
from werkzeug import Response
from werkzeug.wsgi import get_content_length

from . import requests
from .endpoint_sync import Endpoint
from .replies import Reply, unanswered, unreadable, unverified
from .settings import WebhookSettings
from .tenant_secrets import Secrets, route_name, usable_secrets

Verify = Callable[[Request], bool | Response]
SecretsOf = Callable[..., Secrets | Awaitable[Secrets]]
OnGet = Callable[[Request], Response | None]


class TenantVerify(Protocol):
    """The `verify` of a spec that reads a parameter of the URL."""

    def __call__(self, request: Request, /, *, secrets: list[str]) -> bool | Response:
        """Return whether one of the secrets has signed the request."""
        ...


def build_blueprint(
    endpoint: Endpoint,
    routes: Mapping[str, str],
    verify: Verify | TenantVerify | None,
    on_get: OnGet | None,
    *,
    checks_at_startup: bool = False,
) -> Blueprint:
    """Return a blueprint for `routes`, which has the consumer of each path."""
    settings = endpoint.settings
    blueprint = Blueprint(f"{settings.name}_webhooks", __name__)
    # This runs before the application's `before_request` hooks can consume the body.
    blueprint.url_value_preprocessor(partial(_read_body, settings))
    for path, consumer in routes.items():
        name = path.removeprefix("/").replace(".", ":")  # Flask reserves the dot.
        view = _view(endpoint, consumer, verify)
        blueprint.add_url_rule(path, name, view, methods=settings.methods)
        if on_get:
            get_view = _get_view(settings, consumer, on_get)
            blueprint.add_url_rule(
                path, f"{name}/get", get_view, provide_automatic_options=False
            )
    if checks_at_startup:
        blueprint.record_once(partial(_check_tables, endpoint))
    return blueprint


def _check_tables(endpoint: Endpoint, registration: BlueprintSetupState) -> None:
    """Check the tables when the blueprint is registered: Flask has no startup event.

    The wiring cannot be checked yet, because the handlers may import the application.
    """
    app = cast("Flask", registration.app)
    # The application is incomplete, so even its teardown functions may fail.
    with suppress(Exception), app.app_context():
        endpoint.check_tables()


def _view(
    endpoint: Endpoint, consumer: str, verify: Callable[..., object] | None
) -> Callable[..., Response]:
    tenants = endpoint.settings.tenants

    def receive(**url_values: object) -> Response:
        if tenants is None:
            return verify_and_receive({})
        values = tenants.values_in(
            consumer, _with_removed(tenants.parameters, url_values)
        )
        if isinstance(values, Reply):
            return _response(values)
        try:
            secrets = usable_secrets(current_app.ensure_sync(tenants.lookup)(**values))
        except Exception as error:
            return _response(tenants.failed(consumer, values, error))
        if not secrets:
            return _response(tenants.unknown(consumer, values))
        return verify_and_receive(values, secrets=secrets)

    def verify_and_receive(values: Mapping[str, str], **arguments: object) -> Response:
        verdict = verify is None or current_app.ensure_sync(verify)(
            request, **arguments
        )
        if isinstance(verdict, Response):
            return verdict
        if verdict is not True:
            route = route_name(consumer, values)
            return _response(unverified(endpoint.settings.log, route, verdict))
        headers = request.headers.items()
        body = request.get_data()
        verified = requests.Request.of(consumer, request.method, headers, body, values)
        return _response(endpoint.receive(verified))

    return receive


def _with_removed(
    parameters: Sequence[str], url_values: dict[str, object]
) -> dict[str, object]:
    """Restore the parameters that a `url_value_preprocessor` has moved to `g`."""
    if all(name in url_values for name in parameters):
        return url_values
    # The application's preprocessors run before the blueprint's, so match again.
    adapter = current_app.create_url_adapter(request)
    return {**adapter.match()[1], **url_values} if adapter else url_values


def _get_view(
    settings: WebhookSettings, consumer: str, on_get: OnGet
) -> Callable[..., Response]:
    """Return a view without the endpoint, so that a GET cannot become a delivery."""

    def answer(**_url_values: object) -> Response:
        response = current_app.ensure_sync(on_get)(request)
        if isinstance(response, Response):
            return response
        return _response(unanswered(settings.log, consumer))

    return answer


def _read_body(
    settings: WebhookSettings, _endpoint: str | None, _url_values: object
) -> None:
    """Cache the body in the request. Abort if it is too large or incomplete."""
    if "wsgi.input_terminated" not in request.environ:
        if request.environ.get("CONTENT_LENGTH"):
            # nginx joins the chunks for uWSGI, but still passes this header on.
            request.environ.pop("HTTP_TRANSFER_ENCODING", None)
        elif _may_have_body():
            # Werkzeug would return an empty body, which would pass for the event.
            abort(_response(unreadable(settings.log, request.path)))
    limit = settings.max_body_bytes
    # Werkzeug silently truncates a chunked body, so the extra byte reveals an excess.
    request.max_content_length = limit + 1
    announced = request.headers.get("content-length", "")
    if settings.announces_too_much(announced) or len(request.get_data()) > limit:
        abort(_response(settings.body_too_large(request.path)))
    # An earlier hook may have cached `request.content_length` as None, with no body.
    if len(request.get_data()) < (get_content_length(request.environ) or 0):
        abort(Response(status=400))


def _may_have_body() -> bool:
    """Return whether a request without a length can be an event with a body."""
    # From HTTP/2 on, no header announces such a body.
    is_http_1 = request.environ.get("SERVER_PROTOCOL", "").startswith("HTTP/1")
    is_announced = "transfer-encoding" in request.headers
    return request.method == "POST" and (is_announced or not is_http_1)


def _response(reply: Reply) -> Response:
    # Hypercorn never answers if the body's only chunk is empty.
    return Response(reply.body or None, reply.status, dict(reply.headers))
