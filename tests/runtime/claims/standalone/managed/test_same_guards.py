"""The tests of the runtime's guards that a standalone package passes unchanged, with the fixtures of this folder."""

# ruff: noqa: F401
from tests.runtime.guards import test_async
from tests.runtime.guards.test_commit_fails import (
    test_busy_at_commit_leaves_nothing_in_the_pool,
    test_connection_killed_at_commit_is_transient,
    test_deferred_constraint_violation_is_raised,
    test_serialization_failure_at_commit_is_transient,
)
from tests.runtime.guards.test_engines import (
    test_an_engine_instead_of_a_sessionmaker_is_rejected,
    test_autocommit_is_rejected,
    test_duplicate_is_found_despite_a_stale_replica,
    test_other_sessions_of_the_factory_are_left_alone,
    test_pooled_connection_is_free_of_the_guard_afterwards,
)
from tests.runtime.guards.test_handler_raises import (
    test_business_key_violation_is_propagated,
    test_handler_error_is_propagated,
    test_handler_stub_raises,
    test_handler_that_may_not_have_run_is_rejected,
    test_interrupt_is_propagated,
    test_marker_inserted_by_the_handler_is_not_a_duplicate,
    test_pending_objects_are_flushed_with_the_marker,
)
from tests.runtime.guards.test_session_sources import (
    test_duplicate_leaves_the_factorys_connection_open,
)
from tests.runtime.guards.test_shared_connections import (
    test_session_that_joined_a_transaction,
    test_session_with_uncommitted_work_is_rejected,
    test_two_phase_sessions_are_rejected,
)
from tests.runtime.guards.test_swallowed_errors import (
    test_deadlock_inside_a_savepoint_is_transient,
    test_error_that_does_not_affect_the_transaction_is_allowed,
    test_swallowed_deadlock_is_rejected,
    test_swallowed_driver_level_error_is_rejected,
    test_swallowed_error_is_rejected,
)
from tests.runtime.guards.test_unusual_applications import (
    test_error_swallowed_by_a_before_commit_listener_is_rejected,
    test_session_without_autobegin_is_accepted,
)
from tests.runtime.guards.test_valid_handlers import (
    test_postgresql_specific_statement_is_accepted,
    test_valid_handler_is_accepted,
)

# Some of these have the name of a sync test.
test_async_swallowed_error_is_rejected = test_async.test_swallowed_error_is_rejected
test_async_swallowed_driver_level_error_is_rejected = test_async.test_swallowed_driver_level_error_is_rejected
test_async_error_inside_a_savepoint_is_allowed = test_async.test_error_inside_a_savepoint_is_allowed
test_async_autocommit_is_rejected = test_async.test_autocommit_is_rejected
test_async_cancellation_leaves_the_message_intact = test_async.test_cancellation_leaves_the_message_intact
test_async_concurrent_tasks_process_a_message_once = test_async.test_concurrent_tasks_process_a_message_once
