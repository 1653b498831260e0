"""Checks that a request comes from your SNS topic: `pip install cryptography`.

boto3 cannot verify messages. The signature does not cover `MessageAttributes`.
"""

import json
import re
from base64 import b64decode
from functools import lru_cache
from typing import Any
from urllib.request import urlopen

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from flask import Request

from .webhook.settings import required_list

TOPIC_ARNS = required_list("SNS_TOPIC_ARN", "the topic's ARN")
HASHES = {"1": hashes.SHA1(), "2": hashes.SHA256()}  # by SignatureVersion
SIGNED_FIELDS = (
    "Message",
    "MessageId",
    "Subject",
    "SubscribeURL",
    "Timestamp",
    "Token",
    "TopicArn",
    "Type",
)
TIMEOUT_SECONDS = 5


def _endpoint_of(topic_arn: str) -> str:
    match topic_arn.split(":"):
        case ["arn", "aws-cn", "sns", region, _, _]:
            return f"https://sns.{region}.amazonaws.com.cn"
        case ["arn", _, "sns", region, _, _]:
            return f"https://sns.{region}.amazonaws.com"
        case _:
            raise RuntimeError(
                "SNS_TOPIC_ARN must have the form arn:aws:sns:REGION:ACCOUNT:TOPIC, "
                f"got {topic_arn!r}."
            )


ENDPOINTS = {topic_arn: _endpoint_of(topic_arn) for topic_arn in TOPIC_ARNS}


def verify(request: Request) -> bool:
    """Return whether SNS signed the message for a listed topic."""
    try:
        message = json.loads(request.get_data())
        # SNS signs for every AWS account, so the signature alone proves nothing.
        if message["TopicArn"] not in TOPIC_ARNS:
            return False
        if message["Type"] != request.headers.get("x-amz-sns-message-type"):
            return False
        signature = b64decode(message["Signature"])
        algorithm = HASHES[message["SignatureVersion"]]
        key = _public_key(message["SigningCertURL"], ENDPOINTS[message["TopicArn"]])
        key.verify(signature, _signed_text(message), padding.PKCS1v15(), algorithm)
    except OSError:  # SNS retries after status 500. A TLS error is also a ValueError.
        raise
    except (InvalidSignature, KeyError, RecursionError, TypeError, ValueError):
        return False
    return True


def _signed_text(message: dict[str, Any]) -> bytes:
    names = [name for name in SIGNED_FIELDS if message.get(name) is not None]
    return "".join(name + "\n" + message[name] + "\n" for name in names).encode()


@lru_cache
def _public_key(url: str, endpoint: str) -> rsa.RSAPublicKey:
    """Download a certificate. The sender chooses `url`, so it must belong to SNS."""
    if not re.fullmatch(re.escape(endpoint) + r"/[A-Za-z0-9-]+\.pem", url):
        raise ValueError("the certificate is not from SNS")
    with urlopen(url, timeout=TIMEOUT_SECONDS) as response:
        key = x509.load_pem_x509_certificate(response.read()).public_key()
    if not isinstance(key, rsa.RSAPublicKey):
        raise TypeError("the certificate has no RSA key")
    return key
