"""Answers the request with which a provider checks a new endpoint.

Each function returns the reply to a handshake, or None if the request is an event.
"""

import json
import re
from collections.abc import Collection
from logging import Logger
from typing import cast

from ..support.text import printable
from .replies import Reply
from .requests import Request

_SLACK_TYPES = (b"url_verification", b"app_rate_limited")
# A form. With a plain `*`, each of its fields would need memory.
_SLACK_SSL_CHECK = re.compile(rb"(?>(?!ssl_check=1&)\w+=[^&]*&)*+ssl_check=1(&.*)?")


def cloudevents(request: Request) -> Reply | None:
    """Allow any origin to send events at any rate."""
    if request.method != "OPTIONS":
        return None
    allowed = {"Allow": "OPTIONS, POST"}
    if origin := request.headers.get("webhook-request-origin"):
        allowed["WebHook-Allowed-Origin"] = origin
        allowed["WebHook-Allowed-Rate"] = "*"
    return Reply(200, allowed)


def github(request: Request, ping_consumers: Collection[str] = ()) -> Reply | None:
    """Accept a ping, unless its consumer lists `ping` in `handles`."""
    is_ping = request.headers.get("x-github-event") == "ping"
    return Reply(204) if is_ping and request.consumer not in ping_consumers else None


def slack(
    request: Request, log: Logger, notice_consumers: Collection[str] = ()
) -> Reply | None:
    """Echo the challenge of a URL verification, and accept Slack's notices.

    `notice_consumers` handle `app_rate_limited` as an event.
    """
    if _SLACK_SSL_CHECK.fullmatch(request.body):
        return Reply(200)
    if not any(name in request.body for name in _SLACK_TYPES):
        return None  # saves parsing every event twice
    content = _parse(request.body)
    match content:
        case {"type": "url_verification", "challenge": str(challenge)}:
            return _json_reply({"challenge": challenge})
        case {"type": "app_rate_limited"}:
            notice = cast("dict[str, object]", content)
            log.error(
                "%s: Slack has rate-limited the app, and is dropping events of the "
                "workspace %s. Subscribe to fewer events, and fetch the missed ones",
                request.consumer,
                printable(str(notice.get("team_id")), limit=40),
            )
            return None if request.consumer in notice_consumers else Reply(200)
        case _:
            return None


def event_grid(request: Request) -> Reply | None:
    """Echo the code of a subscription validation."""
    if request.headers.get("aeg-event-type") != "SubscriptionValidation":
        return None
    match _parse(request.body):
        case [{"data": {"validationCode": str(code)}}]:
            return _json_reply({"validationResponse": code})
        case _:
            return Reply(400)


def sns(request: Request, log: Logger) -> Reply | None:
    """Log the URL that confirms a subscription."""
    message_type = request.headers.get("x-amz-sns-message-type")
    if message_type not in ("SubscriptionConfirmation", "UnsubscribeConfirmation"):
        return None
    match _parse(request.body):
        case {"SubscribeURL": str(url)}:
            # The sender chooses this URL, so the server does not fetch it.
            log.warning(
                "%s: %s. To subscribe, open %s",
                request.consumer,
                message_type,
                printable(url),
            )
            return Reply(200)
        case _:
            return Reply(400)


def _json_reply(content: dict[str, str]) -> Reply:
    return Reply(
        200, {"Content-Type": "application/json"}, json.dumps(content).encode()
    )


def _parse(body: bytes) -> object:
    try:
        return json.loads(body)
    except (ValueError, RecursionError):
        return None
