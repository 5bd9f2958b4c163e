-- A feed's webhook has no token. Its role and its forum tag may be gone since, or come back by undo.
ALTER TABLE webhooks ADD COLUMN role_id ID;
ALTER TABLE webhooks ADD COLUMN tag_id ID;

-- The encrypted URL of each feed, and what its checks have found.
CREATE TABLE feeds (
    id ID PRIMARY KEY REFERENCES webhooks (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL,
    sealed_url BYTES NOT NULL,
    is_public INTEGER NOT NULL,
    due_at_ms ID,
    checked_at_ms ID,
    succeeded_at_ms ID,
    failures INTEGER NOT NULL,
    problem TEXT,
    etag TEXT,
    last_modified TEXT,
    digest BYTES NOT NULL,
    seen BYTES NOT NULL
) STRICT;

CREATE INDEX feeds_due ON feeds (due_at_ms);
