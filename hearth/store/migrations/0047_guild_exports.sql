-- The last export of each guild. id is the name of its file.
CREATE TABLE guild_exports (
    guild_id ID PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id ID NOT NULL,
    created_at_ms ID NOT NULL,
    status INTEGER NOT NULL,
    messages ID NOT NULL,
    files ID NOT NULL,
    size_bytes ID
) STRICT;
