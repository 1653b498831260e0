"""Run the consumer loop that `inboxgen explain dead-letters` prints."""

import re

from sqlalchemy.orm import sessionmaker

from tests.runtime.dead_letters.harness import HEADERS
from tests.support.generated import ROOT

PAGE = ROOT / "inboxgen/diagnostics/explanations/dead-letters.md"


def deliver(harness, handler, *, redelivered):
    """Return whether the page's function acknowledges the message."""
    (code,) = re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.DOTALL)
    namespace = {"sessions": sessionmaker(harness.engine)}
    exec(code.replace("orders_inbox", harness.package.__name__), namespace)
    harness.set_handler("credit", handler)
    message = harness.package.Credit(account="a", amount=harness.amount)
    return namespace["process"]("credit", harness.key, message, harness.body, HEADERS, redelivered)
