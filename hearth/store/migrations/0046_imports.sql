-- Runs of imports. checked, done and losses are JSON. A run outlives its community, as a report.
-- From here on, the journal of the message log can have entries that import a message.
CREATE TABLE imports (
    id ID PRIMARY KEY,
    state TEXT NOT NULL,
    kind TEXT NOT NULL,
    path TEXT NOT NULL,
    address TEXT,
    token BYTES,
    source_guild_id ID,
    guild_id ID,
    name TEXT NOT NULL,
    owner_id ID,
    follow INTEGER NOT NULL,
    open_channels INTEGER NOT NULL,
    checked TEXT,
    done TEXT NOT NULL,
    messages_read ID NOT NULL,
    phase TEXT NOT NULL,
    channel TEXT NOT NULL,
    losses TEXT NOT NULL,
    reason TEXT NOT NULL,
    subject TEXT NOT NULL,
    worked_ms ID NOT NULL,
    started_at_ms ID,
    fetched_at_ms ID
) STRICT;

CREATE TABLE import_cursors (
    import_id ID NOT NULL REFERENCES imports (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    last_id ID NOT NULL,
    PRIMARY KEY (import_id, channel_id)
) STRICT;

CREATE INDEX import_cursors_channel ON import_cursors (channel_id);

-- The ledger: everything that has ever come over, even if it was deleted since.
CREATE TABLE imported_things (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind TEXT NOT NULL,
    id ID NOT NULL,
    PRIMARY KEY (guild_id, kind, id)
) STRICT;

CREATE TABLE imported_pages (
    channel_id ID NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    first_id ID NOT NULL,
    last_id ID NOT NULL,
    ids BYTES NOT NULL,
    PRIMARY KEY (channel_id, first_id)
) STRICT;
