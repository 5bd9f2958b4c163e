-- Polls that have no result message yet. The poll itself is in the record of its message.
CREATE TABLE open_polls (
    message_id ID PRIMARY KEY,
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    ends_at_ms ID NOT NULL
) STRICT;

CREATE INDEX open_polls_channel ON open_polls (channel_id);
CREATE INDEX open_polls_end ON open_polls (ends_at_ms);

-- A webhook with a source follows that announcement channel. The source may be gone since.
ALTER TABLE webhooks ADD COLUMN source_guild_id ID;
ALTER TABLE webhooks ADD COLUMN source_channel_id ID;
CREATE INDEX webhooks_source ON webhooks (source_channel_id);

-- The copies of published messages. They outlast their webhook, so that deletions still reach them.
CREATE TABLE crossposts (
    message_id ID NOT NULL,
    webhook_id ID NOT NULL,
    source_channel_id ID NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    after_id ID NOT NULL,
    copy_id ID,
    PRIMARY KEY (message_id, webhook_id)
) STRICT;

CREATE INDEX crossposts_source ON crossposts (source_channel_id);
CREATE INDEX crossposts_channel ON crossposts (channel_id);

-- Sounds of the soundboard. Their files are assets. The emoji and the creator may be gone since.
CREATE TABLE sounds (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    volume_ppm INTEGER NOT NULL,
    emoji_id ID,
    emoji_name TEXT,
    user_id ID
) STRICT;

CREATE INDEX sounds_guild ON sounds (guild_id);
