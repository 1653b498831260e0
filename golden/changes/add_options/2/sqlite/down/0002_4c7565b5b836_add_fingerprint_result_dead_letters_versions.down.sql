-- Downgrade script for this revision.
--
-- Writers are blocked until the commit.
--
-- Run with `sqlite3 DATABASE < FILE`. Do not paste it into a prompt, which continues after an error.
-- This script does not update Alembic's version. Afterwards, run `alembic stamp 47bd60c72b9a`.

-- Delete the next line for a client other than sqlite3.
.bail on

BEGIN IMMEDIATE;

CREATE TABLE inboxgen_check (
    dead_letters CONSTRAINT
        "orders_dead_letters holds unprocessed messages.
        Replay or drop them first, with code that has
        dead_letters."
        CHECK (NOT dead_letters)
);

INSERT INTO inboxgen_check SELECT EXISTS (
    SELECT 1 FROM "orders_dead_letters" WHERE "state" = 'dead'
);

DROP TABLE inboxgen_check;

DROP TABLE "orders_dead_letters";

ALTER TABLE "inbox" DROP COLUMN "fingerprint";

ALTER TABLE "inbox" DROP COLUMN "result";

DROP TABLE IF EXISTS "orders_versions";

COMMIT;
