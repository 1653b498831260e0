"""The tests of services, callbacks and dead letters pass with `runtime: library`.

What differs from a copy is the modules' names and the wheel's contents, so SQLite and one server are enough.
"""

from tests.runtime.package.without_generator import only_library
from tests.support.library import LIBRARY

MODULES = (
    "caller/test_after_commit.py",
    "caller/test_service_boundaries.py",
    "caller/test_service_scopes.py",
    "caller/test_services_that_commit.py",
    "dead_letters/test_command.py",
    "dead_letters/test_failures.py",
    "dead_letters/test_locations.py",
)
OTHER_DATABASES = ("mysql", "mariadb", "asyncmy")
WITHOUT_RUNTIME = ("standalone",)


def test_the_tests_of_the_features_pass(deployment, tmp_path):
    arguments = [*(f"tests/runtime/{module}" for module in MODULES), "-p", only_library.__name__]
    left_out = OTHER_DATABASES + WITHOUT_RUNTIME
    specs = deployment.run_tests(*arguments, left_out=left_out, scratch=tmp_path, settings=LIBRARY)
    assert {"api: async" in spec for spec in specs} == {False, True}
