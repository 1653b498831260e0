"""What each check means. `inboxgen verify` reports the same checks."""

# The sentence that describes a row of each check. {0} is the row's first value, and
# {row} is all of them. The rows of the other checks start with a sentence.
DESCRIPTIONS = {
    "version": "the server has version {0}",
    "replication": "the server reports {row}",
    "galera": "the server reports {row}",
    "key": "table {0} needs a unique key on ({1}), but {2}",
    "key-name": "the unique key of table {0} is named {1} instead of {2}",
    "collation": "the collation of {0} treats different values as equal",
    "other-key": "table {0} has the unique key {1}, which is not in the spec",
    "diversion": "table {0} has the {1} {2}",
    "trigger": (
        "table {0} has the trigger {1}, which changes or deletes the inbox's rows"
    ),
    "constraint": "table {0} has {1}, which is not in the spec",
    "default": "column {0}.{1} does not default to '{2}'",
    "inheritance": "table {0} has the child table {1}",
    "unlogged": "table {0} is not durable",
    "engine": "table {0} uses {1} instead of plain InnoDB",
    "sequence": "the id sequence of table {0} {1}, {2}",
    "row-security": "table {0} has {1}",
    "sql-mode": "sql_mode is '{0}', which is not strict",
    "durability": "{0} is {1}",
    "waiting": "{0} is {1}",
    "partition": "table {0} lacks a hash partition, and has only these: {1}",
    "citus": "table {0} is not in the Citus metadata",
    "colocation": "table {0} is not co-located with {1}",
    "old-markers": "the oldest marker was received at {0}",
    "purge-script": "an installed purge script is outdated ({row})",
    "unfinished": "consumer {0} has expired leases, {1} in all",
    "unprocessed": "consumer {0} has unprocessed rows, {1} in all",
    "no-receipt-time": "consumer {0} has undated rows, {1} in all",
}

# The consequence of each failed check. The names and texts appear in the output of
# `probe --json`.
CONSEQUENCES = {
    "version": "This version is not supported, so statements and checks can fail",
    "standby": "This server accepts no writes, so every delivery fails",
    "replication": (
        "A failover can lose acknowledged messages and repeat external calls"
    ),
    "galera": "Two nodes can run a message's handler at once, but only one commits",
    "pooler": "In transaction mode, clients can share settings and prepared statements",
    "schema": "A migration has not run, so messages fail",
    "key": "Uniqueness is not enforced, so messages fail or are processed again",
    "key-name": "It works, but migrations and `classify` identify it by name",
    "collation": "Different ids compare as equal, so a message fails or is lost",
    "other-key": "Another unique key can reject new messages",
    "diversion": "It can discard a row, so that its message is rejected or lost",
    "trigger": "Messages can be rejected, lost or processed again",
    "constraint": "If it rejects a row, that row's message fails",
    "default": "Processed messages are stored in another state, and seem unfinished",
    "inheritance": "Unique keys do not cover its rows, so messages are processed again",
    "unlogged": "A crash empties it, so messages are lost or processed again",
    "engine": "Its changes survive a rollback, so messages are lost",
    "sequence": "It cannot generate higher ids, so new rows fail or are out of order",
    "row-security": "Rows hidden from this user cause messages to be rejected",
    "sql-mode": "Long values are truncated, so different values can become equal",
    "durability": "A crash can lose the effects of acknowledged messages",
    "rights": "This user lacks a required privilege, so messages fail or are lost",
    "waiting": "A lock wait can outlast the broker's acknowledgement timeout",
    "old-markers": "Expired markers are not purged, so the table keeps growing",
    "purge-script": "Its rules are outdated, so it can delete needed markers",
    "unfinished": "These leases have expired, and the result of the work is unknown",
    "partition": "Messages that belong to a missing partition fail",
    "citus": "It commits apart from Citus tables, so a crash can repeat an effect",
    "layout": "The table is not partitioned or distributed as the spec says",
    "colocation": "Marker and effect are on different nodes, which slows commits",
    "unprocessed": (
        "These rows have no processing time, yet their messages count as duplicates"
    ),
    "no-receipt-time": "These rows have no time of receipt, which the model requires",
    "delivery": "Messages can be rejected, lost or processed twice",
}

# The checks that find something that is often deliberate or harmless. They do not
# change the exit code.
WARNINGS = (
    "replication",
    "galera",
    "pooler",
    "key-name",
    "trigger",
    "constraint",
)

# The checks without which nothing shows that deduplication works. If one cannot run,
# the command fails.
ESSENTIAL = ("version", "key", "collation", "engine", "unlogged")

USE_PRIMARY = "Connect to the primary"

# The fixes for what a migration changes. Unlike bare SQL, it checks the rows first.
APPLY_KEY_CHANGE = (
    "Apply the pending migration {revision}, which replaces the inbox's former key. "
    "If it has already run, see `inboxgen explain probe`"
)
APPLY_CONTRACT = (
    "Do not drop this key yourself: it is the inbox's former key, and older markers "
    "may need it. Apply the pending migration {revision}. That contract migration "
    "aborts until the key can go. If it has already run, see `inboxgen explain probe`"
)
APPLY_TYPE_CHANGE = (
    "The migration {revision} changes this column. If it is pending, apply it. "
    "Otherwise restore the column's definition from schema.sql"
)
ADOPT_FIRST = (
    "If the migration that adopts the table is pending, apply it. Otherwise run "
)
# The SQL that restores this release's key would undo a newer release's migration.
# This is a comment, so that a script can still execute the fix.
UNLESS_NEWER = (
    "/* If a newer release has changed the key, keep it, and check from that release "
    "instead */ "
)

# With `schema: per-tenant`, this is replaced with the tenant's schema.
TENANT = "<tenant>"
# In a query, this is replaced with the process id that PostgreSQL gave the driver.
ANNOUNCED_PID = "<announced pid>"
