-- A thread is a row of channels. archive_changed_ms is the last time at which it was created,
-- archived or unarchived, or got another duration. name_words is its name in the form for searches.
ALTER TABLE channels ADD COLUMN archived INTEGER NOT NULL DEFAULT 0;
ALTER TABLE channels ADD COLUMN locked INTEGER NOT NULL DEFAULT 0;
ALTER TABLE channels ADD COLUMN invitable INTEGER NOT NULL DEFAULT 1;
ALTER TABLE channels ADD COLUMN auto_archive_duration INTEGER;
ALTER TABLE channels ADD COLUMN archive_changed_ms ID;
ALTER TABLE channels ADD COLUMN created_at_ms ID;
ALTER TABLE channels ADD COLUMN name_words TEXT;
ALTER TABLE channels ADD COLUMN applied_tags TEXT NOT NULL DEFAULT '[]';

-- Loading a guild must not walk through its archived threads.
DROP INDEX channels_guild;
CREATE INDEX channels_guild ON channels (guild_id, archived, id);
CREATE INDEX channels_parent ON channels (parent_id, archived, archive_changed_ms, id, type);
CREATE INDEX channels_active_threads ON channels (guild_id)
    WHERE archived = 0 AND type BETWEEN 10 AND 12;

CREATE TABLE thread_members (
    thread_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL,
    guild_id ID NOT NULL,
    joined_at_ms ID NOT NULL,
    PRIMARY KEY (thread_id, user_id),
    FOREIGN KEY (guild_id, user_id) REFERENCES members (guild_id, user_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX thread_members_user ON thread_members (user_id, guild_id);

CREATE TABLE thread_counts (
    thread_id ID PRIMARY KEY
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    starter_id ID NOT NULL DEFAULT 0,
    messages INTEGER NOT NULL DEFAULT 0,
    sent INTEGER NOT NULL DEFAULT 0,
    last_id ID NOT NULL DEFAULT 0
) STRICT;

-- The channel of the private thread that an entry is about.
ALTER TABLE audit_log ADD COLUMN private_parent_id ID;
