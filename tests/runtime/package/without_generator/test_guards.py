"""The guard tests pass with `runtime: library`.

A guard test gets the runtime's modules from `runtime_module`, and undoes its patches. If it needs the generator or
edits `_core/`, list it here.
"""

from tests.runtime.package.without_generator import only_library
from tests.support.generated import ASYNC, SYNC
from tests.support.library import LIBRARY

GUARDS = "tests/runtime/guards"
# The modules of tests/runtime/claims/hold in which a handler ends its transaction.
ENDINGS = ("test_handler_endings.py", "test_left_transaction.py", "test_mistakes.py", "test_translated_errors.py")
OTHER_DRIVERS = ("mysql", "mariadb", "asyncmy", "pg8000", "psycopg2")
IGNORED_MODULES = (
    "test_binary_text_lists.py",  # MySQL only
    "test_character_sets.py",  # MySQL only
    "test_claim_count.py",  # installs other versions of SQLAlchemy
    "test_interrupted.py",  # a slow search, whose result does not depend on where the modules are
    "test_long_statements.py",  # imports the generator's own runtime
    "test_psycopg_pipeline.py",  # the driver's edge cases; every other test on psycopg uses its pipeline too
    "test_read_back_waits.py",  # MySQL only
    "test_scanner_answers.py",  # imports the generator's own runtime
    "test_scanning_cost.py",  # imports the generator's own runtime
    "test_unlisted_database.py",  # chooses the runtime itself
)
IGNORED_TESTS = (
    # These import the generator's own runtime.
    "test_topics_are_stored_apart_from_their_offsets",
    "test_two_workers_cannot_each_add_the_first_topic",
    "test_the_epoch_identifies_the_topic_of_a_dead_letter_without_a_topic_id",
    "test_a_context_manager_does_not_hide_a_missing_table_from_the_generated_tests",
    # These have no runtime.
    "test_a_standalone_package_takes_as_many_for_a_new_message",
    "test_only_a_standalone_package_raises_a_translated_lock_timeout[standalone]",
)


def test_the_guard_tests_pass(deployment, tmp_path):
    ignored = [f"--ignore={GUARDS}/{module}" for module in IGNORED_MODULES]
    arguments = [GUARDS, *ignored, "-p", only_library.__name__]
    left_out = OTHER_DRIVERS + IGNORED_TESTS
    specs = deployment.run_tests(*arguments, left_out=left_out, scratch=tmp_path, settings=LIBRARY)
    assert {SYNC, ASYNC} <= specs


def test_the_tests_of_commits_and_rollbacks_pass(deployment, tmp_path):
    arguments = [*(f"tests/runtime/claims/hold/{module}" for module in ENDINGS), "-p", only_library.__name__]
    # This leaves psycopg and aiosqlite: both holds, both databases and both APIs.
    left_out = (*OTHER_DRIVERS, "asyncpg", "psycopg-async", "sqlite3", "none")
    specs = deployment.run_tests(*arguments, left_out=left_out, scratch=tmp_path, settings=LIBRARY)
    assert {"api: async" in spec for spec in specs if "runtime: copy" in spec} == {False, True}
