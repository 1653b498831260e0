-- Migrate first, then deploy the code. Run `inboxgen new ... --settled` to generate the contract migration once every instance runs the new code and the markers of the previous release are older than the retention period.
--
-- Instances running the previous release keep working, because the new column has a default. Both unique keys are enforced until the contract migration. Until then, a message that differs from an existing marker only in the new column raises RefusedWithoutMarker: it is neither acknowledged as a duplicate nor processed twice. A generated worker dead-letters such messages. Replay or resend them after the contract migration.
--
-- The downgrade drops the column and its values, so stop the instances that run the new code first.
--
-- Locks: Runs in one transaction that locks the table exclusively until it ends. Each statement waits at most 5 seconds for its lock. If it times out, everything is rolled back; run the revision again.
--
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 2b28cb5632ef`.

SET QUOTED_IDENTIFIER ON;
SET XACT_ABORT ON;
BEGIN TRY
BEGIN TRANSACTION;

SET LOCK_TIMEOUT 5000;

IF COL_LENGTH(N'[inbox]', N'source') IS NULL
    ALTER TABLE [inbox] ADD [source] VARCHAR(40) COLLATE Latin1_General_100_BIN2 NOT NULL CONSTRAINT [df_inbox_source] DEFAULT 'shop';

IF NOT EXISTS (
    SELECT 1 FROM sys.indexes WHERE object_id = OBJECT_ID(N'[inbox]') AND name = N'ix_inbox_message_id_source_consumer'
        AND is_unique = 1 AND is_unique_constraint = 0 AND is_disabled = 0
        AND has_filter = 0 AND ignore_dup_key = 0 AND (
            SELECT STRING_AGG(COL_NAME(part.object_id, part.column_id), N', ')
                WITHIN GROUP (ORDER BY part.key_ordinal)
            FROM sys.index_columns AS part
            WHERE part.object_id = indexes.object_id AND part.index_id = indexes.index_id
                AND part.key_ordinal > 0
        ) = N'message_id, source, consumer' COLLATE Latin1_General_100_BIN2
)
    EXEC (N'CREATE UNIQUE NONCLUSTERED INDEX [ix_inbox_message_id_source_consumer] ON [inbox] ([message_id], [source], [consumer])');

SET LOCK_TIMEOUT -1;

COMMIT;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0
        ROLLBACK;
    THROW;
END CATCH
GO

SET LOCK_TIMEOUT -1;
SET XACT_ABORT OFF;
IF @@TRANCOUNT > 0
BEGIN
    ROLLBACK;
    THROW 50002, N'nothing was changed: a transaction was still open at the end of the script and was rolled back', 1;
END
GO
