"""Local servers that stand in for the certificate endpoints of SNS and Google."""

import json
from base64 import b64encode
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, HTTPServer

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

TOPIC = "arn:aws:sns:eu-west-1:123456789012:orders"
NOTIFICATION = {
    "Type": "Notification",
    "TopicArn": TOPIC,
    "MessageId": "m",
    "Timestamp": "2026-03-01T10:20:30.000Z",
    "Message": '{"name": "Zoë"}',
}


class Certificate(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.downloads += 1
        name = x509.Name.from_rfc4514_string("CN=test")
        now = datetime.now(UTC)
        builder = x509.CertificateBuilder().issuer_name(name).subject_name(name).serial_number(1)
        builder = builder.not_valid_before(now).not_valid_after(now).public_key(self.server.key.public_key())
        self.send_response(self.server.status)
        self.end_headers()
        self.wfile.write(builder.sign(self.server.key, hashes.SHA256()).public_bytes(Encoding.PEM))


class Sns(HTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Certificate)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.key = rsa.generate_private_key(65537, 2048)
        self.status = 200
        self.downloads = 0

    def sign(self, version="2", **changes):
        fields = NOTIFICATION | changes
        text = "".join(f"{name}\n{value}\n" for name, value in sorted(fields.items()))
        algorithm = hashes.SHA1() if version == "1" else hashes.SHA256()
        signature = b64encode(self.key.sign(text.encode(), padding.PKCS1v15(), algorithm)).decode()
        return fields | {"Signature": signature, "SignatureVersion": version, "SigningCertURL": f"{self.url}/a-1.pem"}


class Certificates(BaseHTTPRequestHandler):
    """Stands in for Google's certificate endpoint."""

    def do_GET(self):
        self.server.downloads += 1
        public_key = self.server.key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
        self.send_response(self.server.status)
        self.send_header("Cache-Control", "public, max-age=3600")
        self.end_headers()
        self.wfile.write(json.dumps({"current": public_key.decode()}).encode())


class Google(HTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Certificates)
        self.key = rsa.generate_private_key(65537, 2048)
        self.downloads = 0
