-- A report about a direct message has no guild. SQLite cannot drop NOT NULL, so the table is rebuilt.
CREATE TABLE reports_copy AS SELECT * FROM reports;
DROP TABLE reports;

CREATE TABLE reports (
    id ID PRIMARY KEY,
    guild_id ID REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    reporter_id ID REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID,
    category TEXT NOT NULL,
    comment TEXT NOT NULL,
    names TEXT NOT NULL,
    bio TEXT NOT NULL,
    channel_id ID,
    channel_name TEXT NOT NULL,
    parent_id ID,
    private_thread INTEGER NOT NULL,
    message_id ID,
    context TEXT NOT NULL,
    state TEXT NOT NULL,
    answer TEXT NOT NULL,
    moderator_id ID,
    decided_at_ms ID,
    seen INTEGER NOT NULL
) STRICT;

CREATE INDEX reports_guild ON reports (guild_id, id);
CREATE INDEX reports_reporter ON reports (reporter_id);

INSERT INTO reports SELECT * FROM reports_copy;
DROP TABLE reports_copy;
