"""The checks of a SQL Server instance's version and availability groups."""

from ..checks import Check
from ..texts import USE_PRIMARY

# The first version with STRING_AGG and CONCAT_WS.
OLDEST_VERSION = "2017"
_OLDEST_MAJOR = 14

SERVER_CHECKS = (
    # Engine editions above 4 are Azure services, whose version number says nothing
    # about their features.
    Check(
        "version",
        "SELECT product FROM (\n"
        "    SELECT CAST(SERVERPROPERTY('ProductVersion') AS NVARCHAR(128)) "
        "AS product) AS own\n"
        f"WHERE CAST(PARSENAME(product, 4) AS INT) < {_OLDEST_MAJOR}\n"
        "    AND CAST(SERVERPROPERTY('EngineEdition') AS INT) <= 4",
        f"Upgrade to SQL Server {OLDEST_VERSION} or later",
    ),
    Check(
        "standby",
        "SELECT 'the database is read-only'\n"
        "WHERE DATABASEPROPERTYEX(DB_NAME(), 'Updateability') = 'READ_ONLY'",
        USE_PRIMARY,
    ),
    # Without VIEW ANY DEFINITION, the list of replicas is empty.
    Check(
        "replication",
        "SELECT other.availability_mode_desc, other.replica_server_name "
        "FROM sys.databases AS db\n"
        "LEFT JOIN sys.availability_replicas AS own ON own.replica_id = db.replica_id\n"
        "LEFT JOIN sys.availability_replicas AS other "
        "ON other.group_id = own.group_id\n"
        "WHERE db.database_id = DB_ID() AND db.replica_id IS NOT NULL\n"
        "    AND COALESCE(other.availability_mode, 0) = 0",
        "Fail over only to a synchronized SYNCHRONOUS_COMMIT replica",
        only_if="SELECT 1 WHERE CAST(SERVERPROPERTY('IsHadrEnabled') AS INT) = 1\n"
        "    AND CAST(SERVERPROPERTY('EngineEdition') AS INT) <= 4",
    ),
)
