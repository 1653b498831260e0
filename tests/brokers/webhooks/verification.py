"""A signing secret, and the generated function that verifies a request."""

import base64
import sys

SECRET = "whsec_" + base64.b64encode(b"only for these tests.").decode()


def import_verify(site):
    sys.modules.pop(f"{site.package.name}.verify", None)
    return site.package.verify.verify
