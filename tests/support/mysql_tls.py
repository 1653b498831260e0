"""Keep MySQL drivers from spending more time on TLS than most tests take.

PyMySQL and mysql-connector load the system's CA certificates for every connection, although no test verifies a
server's certificate. A process that imports this module trusts no system certificate authority.

PyMySQL also skips the handshake, unless it has a password to protect.
"""

import ssl
from functools import wraps

from pymysql import Connection

_initialize = Connection.__init__


@wraps(_initialize)
def _initialize_without_needless_tls(connection, **options):
    if not options.get("password") and not any(name.startswith("ssl") for name in options):
        options["ssl_disabled"] = True
    _initialize(connection, **options)


ssl.SSLContext.load_default_certs = lambda context, purpose=None: None
Connection.__init__ = _initialize_without_needless_tls
