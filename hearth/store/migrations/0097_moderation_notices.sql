-- What a user is told about a moderator's action against them. A direct message has no guild.
CREATE TABLE moderation_notices (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind TEXT NOT NULL,
    actor TEXT NOT NULL,
    reason TEXT,
    channel_id ID,
    count INTEGER NOT NULL,
    sent_at_ms ID,
    until_ms ID,
    seen INTEGER NOT NULL
) STRICT;

CREATE INDEX moderation_notices_user ON moderation_notices (user_id, id);
CREATE INDEX moderation_notices_guild ON moderation_notices (guild_id);
