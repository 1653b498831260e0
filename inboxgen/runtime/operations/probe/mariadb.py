"""The checks for MariaDB. Only those of the server differ from MySQL's."""

from .checks import Check
from .mysql.checks import MySQLChecks
from .mysql.server import STANDBY, USE_SEMISYNCHRONOUS, galera_check, version_check

# The first version with SKIP LOCKED.
OLDEST_VERSION = "10.6"

SERVER_CHECKS = (
    version_check("MariaDB", OLDEST_VERSION),
    STANDBY,
    Check(
        "replication",
        "SELECT 'asynchronous replicas', variable_value "
        "FROM information_schema.global_status\n"
        "WHERE variable_name = 'Slaves_connected' AND variable_value <> '0'\n"
        "    AND NOT EXISTS (SELECT 1 FROM information_schema.global_status\n"
        "        WHERE variable_name = 'Rpl_semi_sync_master_status' "
        "AND variable_value = 'ON')",
        USE_SEMISYNCHRONOUS,
    ),
    # A duplicate can then read a marker that no replica has received.
    Check(
        "replication",
        "SELECT 'rpl_semi_sync_master_wait_point = AFTER_COMMIT' FROM DUAL\n"
        "WHERE @@rpl_semi_sync_master_enabled\n"
        "    AND @@rpl_semi_sync_master_wait_point = 'AFTER_COMMIT'",
        "SET GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC",
    ),
    galera_check("information_schema"),
)


class MariaDBChecks(MySQLChecks):
    """Builds an inbox's checks for MariaDB."""

    server_checks = SERVER_CHECKS
