"""A standalone spec for PostgreSQL in each mode. The manual states these packages' sizes and guards."""

_COMMON = "inbox: orders\nruntime: none\nextras: []\ndialects: [postgresql]\n"
_MESSAGES = "messages: {OrderPaid: {account_id: int, cents: int}}\n"
MANAGED_SPEC = _COMMON + _MESSAGES + "consumers: {credit: {handles: OrderPaid}}\n"
CALLER_SPEC = _COMMON + "consumers: [credit]\ntransaction: caller\n"
