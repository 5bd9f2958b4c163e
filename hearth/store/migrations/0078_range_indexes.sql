-- Retention walks through a guild's channels, and a channel's threads, by ID.
CREATE INDEX channels_by_guild ON channels (guild_id, id);

-- Forum pages sort by these columns. With the newest first, few posts enter the page and leave it.
DROP INDEX channels_posts;
CREATE INDEX channels_by_parent ON channels (parent_id, id DESC, type, flags, created_at_ms);

CREATE INDEX channels_private ON channels (parent_id, archived, archive_changed_ms, id, type)
    WHERE type = 12;

-- A ban looks for messages only in recently active threads.
CREATE INDEX thread_counts_last ON thread_counts (last_id);

-- The audit log's filters. The one by target has its index already.
DROP INDEX audit_log_user;
CREATE INDEX audit_log_user ON audit_log (user_id, guild_id, id);
CREATE INDEX audit_log_action ON audit_log (guild_id, action_type, id);

CREATE INDEX users_bots ON users (id) WHERE bot = 1;

-- Deleting a guild would read the notes of all guilds.
CREATE INDEX moderator_notes_guild ON moderator_notes (guild_id);
