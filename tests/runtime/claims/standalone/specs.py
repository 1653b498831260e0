"""Parts of the specs of standalone packages."""

from tests.generator.changes.databases import DRIVERS

# Values for the end of a spec. A test uses the first unless it needs an extra.
NO_EXTRAS = "extras: []\n"
ALL_EXTRAS = ""  # the default
# The first two fields shadow built-in names that the generated class uses.
ALL_TYPES = """{dict: uuid, type: string(10), code: ascii(10), raw: bytes(10), number: bigint, url: digest,
  token: {type: bytes(2), fixed_length: true}}"""
SERVERS = f"dialects: [{', '.join(DRIVERS)}]"
# Existing specs may use these for a message, which then has the name in the package.
UNRESERVED = ("classifier", "testing")
