"""Recognize library calls that have an effect outside the database."""

import ast
import re

from inboxgen.lint.values import Call, Function, Literal

HTTP = "sends an HTTP request"
MAIL = "sends mail"
PUBLISH = "publishes a message"

_HTTP_CLIENT = r"(requests|httpx2?|aiohttp|urllib3|niquests)(\.\w+)*?(\.\w*([Ss]ession|Client|PoolManager)\(\))?"
_AWS_CLIENT = r"(boto3|aioboto3|botocore|aiobotocore)\..*"
_BROKER_CLIENT = (
    r"(pika|aio_pika|kombu|kafka|aiokafka|confluent_kafka|nats|redis|faststream|celery|rq|arq"
    r"|azure\.(servicebus|eventhub)|google\.cloud\.pubsub(_v1)?)\b.*"
)
_PATTERNS = {
    HTTP: (
        rf"{_HTTP_CLIENT}\.(post|put|patch|delete)",
        r"stripe(\.StripeClient\(\))?(\.\w+)+\.(create|modify|update|cancel|capture|confirm|pay)(_async)?",
    ),
    MAIL: (
        r"(smtplib|aiosmtplib)\b.*\.(send|sendmail|send_message)",
        r"(flask_mail|fastapi_mail|emails|sendgrid|resend|postmarker|django\.core\.mail)\b.*\.send(_message|_mail)?",
        rf"{_AWS_CLIENT}\.send_\w*email",
    ),
    PUBLISH: (
        rf"{_BROKER_CLIENT}\.(publish|produce|xadd|enqueue(_\w+)?|send(_and_wait|_messages|_batch|_task)?)",
        rf"{_AWS_CLIENT}\.((publish|send_message)(_batch)?|put_events|put_records?)",
        r"twilio\..*\.messages\.create",
        r".*\.(basic_publish|chat_postMessage|send_with_options)",
    ),
}
_EFFECTS = {effect: re.compile("|".join(patterns)) for effect, patterns in _PATTERNS.items()}
_GENERIC_REQUEST = re.compile(rf"{_HTTP_CLIENT}\.(request|stream)")
_TASK_DECORATOR = re.compile(r"(\w+\.)*(\w*task|actor|job)\b")


def effect_of(call: Call) -> str:
    """Describe a call's external effect, or return an empty string. Reads, such as HTTP GET, have none."""
    name = call.target.name
    if _GENERIC_REQUEST.fullmatch(name):
        verb = call.keywords.get("method") or next(iter(call.arguments), None)
        is_write = isinstance(verb, Literal) and str(verb.constant).upper() in ("POST", "PUT", "PATCH", "DELETE")
        return HTTP if is_write else ""
    if name in ("urllib.request.urlopen", "urllib.request.Request"):
        body = call.keywords.get("data") or next(iter(call.arguments[1:]), Literal(None))
        return "" if isinstance(body, Literal) and body.constant is None else HTTP
    if enqueues_task(call):
        return PUBLISH
    return next((effect for effect, pattern in _EFFECTS.items() if pattern.fullmatch(name)), "")


def enqueues_task(call: Call) -> bool:
    """Return whether a call sends a task of Celery, Dramatiq, RQ or Taskiq."""
    if call.method not in ("delay", "apply_async", "send", "kiq") or not call.target.inputs:
        return False
    task = call.target.inputs[0]
    if isinstance(task, Function) and not isinstance(task.node, ast.Lambda):
        return any(_TASK_DECORATOR.match(ast.unparse(node)) for node in task.node.decorator_list)
    return call.method != "send" and bool(re.search(r"\b(tasks?|si?\(\))(\.|\()", call.target.name))
