"""The checks of a PostgreSQL server's version, replication and connection path."""

from ..checks import Check
from ..texts import ANNOUNCED_PID, USE_PRIMARY

OLDEST_VERSION = "12"

_ADD_SYNCHRONOUS_STANDBY = (
    "Promote only a standby that is listed in synchronous_standby_names"
)

SERVER_CHECKS = (
    Check(
        "version",
        "SELECT current_setting('server_version')\n"
        f"WHERE current_setting('server_version_num')::int / 10000 < {OLDEST_VERSION}",
        f"Upgrade to PostgreSQL {OLDEST_VERSION} or later",
    ),
    Check(
        "standby",
        "SELECT 'the server is in recovery' WHERE pg_is_in_recovery()",
        USE_PRIMARY,
    ),
    # Ordinary users can read a standby's name, but not its sync_state.
    Check(
        "replication",
        "SELECT 'asynchronous standby', application_name FROM pg_stat_replication\n"
        "WHERE application_name NOT IN ('pg_basebackup', 'pg_receivewal')\n"
        "    AND NOT EXISTS (SELECT 1 FROM pg_replication_slots\n"
        "        WHERE active_pid = pid AND slot_type = 'logical')\n"
        "    AND NOT (ARRAY[lower(application_name), '*'] && regexp_split_to_array(\n"
        "        lower(current_setting('synchronous_standby_names')), '[ ,()\"]+'))",
        _ADD_SYNCHRONOUS_STANDBY,
    ),
    Check(
        "replication",
        "SELECT 'slot of a disconnected standby', slot_name FROM pg_replication_slots\n"
        "WHERE slot_type = 'physical' AND NOT active\n"
        "    AND current_setting('synchronous_standby_names') = ''",
        _ADD_SYNCHRONOUS_STANDBY,
    ),
    Check(
        "replication",
        "SELECT 'synchronous_commit = local'\n"
        "WHERE current_setting('synchronous_commit') = 'local'\n"
        "    AND current_setting('synchronous_standby_names') <> ''",
        "ALTER ROLE CURRENT_USER SET synchronous_commit = on",
    ),
    # A COMMIT whose wait for the standby is canceled succeeds, and only a warning says
    # so.
    Check(
        "replication",
        "SELECT 'client_min_messages = error, "
        "which hides a canceled wait for the standby'\n"
        "WHERE current_setting('client_min_messages') = 'error'\n"
        "    AND current_setting('synchronous_standby_names') <> ''",
        "ALTER ROLE CURRENT_USER SET client_min_messages = warning",
    ),
    Check(
        "replication",
        "SELECT 'a non-English lc_messages, "
        "which hides a canceled wait for the standby '\n"
        "    || 'with psycopg2 or Citus'\n"
        "WHERE current_setting('lc_messages') "
        "!~* '^(C|POSIX|en|English)([^a-z]|$)|^$'\n"
        "    AND current_setting('synchronous_standby_names') <> ''",
        "As a superuser, set lc_messages = 'C' for the consumers' role",
    ),
    # A pooler announces a process id of its own. Its pooling mode is not visible to
    # clients.
    Check(
        "pooler",
        "SELECT 'connected through a pooler or proxy'\n"
        f"WHERE pg_backend_pid()::text <> '{ANNOUNCED_PID}'",
        "Disable named prepared statements, even if the pooler tracks them",
    ),
)
