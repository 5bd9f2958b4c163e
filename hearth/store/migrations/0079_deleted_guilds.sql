-- Hides a deleted guild until all its rows are erased.
CREATE TABLE deleted_guilds (
    guild_id ID PRIMARY KEY NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

-- spare: deleted_guilds
