"""Dead letters name the core's exceptions as in earlier releases, whose workers and commands match those names."""

import pytest

from inboxgen.runtime.core.errors import AtomicityError, RefusedWithoutMarker
from inboxgen.runtime.deliveries.stored_errors import stored_error


@pytest.mark.parametrize(
    ("error", "name"),
    [(AtomicityError, "guards.AtomicityError"), (RefusedWithoutMarker, "errors.RefusedWithoutMarker")],
)
def test_the_name_omits_the_cores_folder(error, name):
    assert stored_error(error("a reason")).error_class == f"inboxgen.runtime.{name}"
