-- Migrate once every instance runs the new code. This revision drops the columns or tables that the spec no longer
-- needs, including their data.
--
-- The previous release then fails wherever it uses them.
--
-- Writers are blocked until the commit.
--
-- Run with `sqlite3 DATABASE < FILE`. Do not paste it into a prompt, which continues after an error.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 72f273354d10`.

-- Delete the next line for a client other than sqlite3.
.bail on

BEGIN IMMEDIATE;

ALTER TABLE "inbox" DROP COLUMN "source";

COMMIT;
