"""The checks of a MySQL server's version and replication. MariaDB shares some."""

from ..checks import Check
from ..texts import USE_PRIMARY

# The first version with the collation utf8mb4_0900_bin.
OLDEST_VERSION = "8.0.17"

USE_SEMISYNCHRONOUS = "Use semisynchronous replication with the wait point AFTER_SYNC"

STANDBY = Check(
    "standby",
    "SELECT 'read_only = ON' FROM DUAL\nWHERE CONCAT(@@read_only) NOT IN ('0', 'OFF')",
    USE_PRIMARY,
)


def version_check(product: str, oldest: str) -> Check:
    """Return the check that the server has at least the version `oldest`."""
    minimum = oldest.split(".")
    parts = ",\n".join(
        f"    SUBSTRING_INDEX(SUBSTRING_INDEX(numbers, '.', {position}), '.', -1) + 0"
        for position in range(1, len(minimum) + 1)
    )
    return Check(
        "version",
        "SELECT numbers FROM (SELECT SUBSTRING_INDEX(VERSION(), '-', 1) AS numbers) "
        "AS own\n"
        f"WHERE (\n{parts}\n) < ({', '.join(minimum)})",
        f"Upgrade to {product} {oldest} or later",
    )


def galera_check(schema: str) -> Check:
    """Return the check for a Galera node. `schema` has the system variables."""
    return Check(
        "galera",
        f"SELECT 'wsrep_on = ON' FROM {schema}.session_variables\n"
        "WHERE variable_name = 'wsrep_on' AND variable_value = 'ON'",
        "Connect all consumers to one node to avoid the retries",
    )


SERVER_CHECKS = (
    version_check("MySQL", OLDEST_VERSION),
    STANDBY,
    Check(
        "replication",
        "SELECT 'asynchronous replica', processlist_host "
        "FROM performance_schema.threads\n"
        "WHERE processlist_command LIKE 'Binlog Dump%'",
        USE_SEMISYNCHRONOUS,
        only_if="SELECT 1 FROM DUAL WHERE @@log_bin AND NOT EXISTS (\n"
        "    SELECT 1 FROM performance_schema.global_status "
        "WHERE variable_value = 'ON'\n"
        "    AND variable_name IN ('Rpl_semi_sync_source_status', "
        "'Rpl_semi_sync_master_status'))",
    ),
    galera_check("performance_schema"),
)
