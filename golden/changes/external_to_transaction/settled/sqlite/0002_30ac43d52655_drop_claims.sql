-- Migrate once every instance runs the new code. This revision drops the columns or tables that the spec no longer
-- needs, including their data.
--
-- The previous release then fails wherever it uses them.
--
-- Writers are blocked until the commit.
--
-- Run with `sqlite3 DATABASE < FILE`. Do not paste it into a prompt, which continues after an error.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 30ac43d52655`.

-- Delete the next line for a client other than sqlite3.
.bail on

BEGIN IMMEDIATE;

CREATE TABLE inboxgen_check (
    incomplete_claims CONSTRAINT
        "inbox has incomplete claims, which would count as
        processed messages. Complete, release or delete them
        first."
        CHECK (NOT incomplete_claims)
);

INSERT INTO inboxgen_check SELECT EXISTS (
    SELECT 1 FROM "inbox" WHERE "state" <> 'done'
);

DROP TABLE inboxgen_check;

DROP INDEX "ix_orders_unfinished";

ALTER TABLE "inbox" DROP COLUMN "state";

ALTER TABLE "inbox" DROP COLUMN "token";

ALTER TABLE "inbox" DROP COLUMN "leased_until";

ALTER TABLE "inbox" DROP COLUMN "attempt";

ALTER TABLE "inbox" DROP COLUMN "reason";

ALTER TABLE "inbox" DROP COLUMN "claim_idempotency_key";

COMMIT;
