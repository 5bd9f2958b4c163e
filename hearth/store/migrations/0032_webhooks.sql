-- Secret addresses that post into a channel. The creator and the application may be gone since.
CREATE TABLE webhooks (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    token_hash BYTES NOT NULL,
    sealed_token BYTES NOT NULL,
    avatar TEXT,
    user_id ID,
    application_id ID
) STRICT;

CREATE INDEX webhooks_guild ON webhooks (guild_id);
CREATE INDEX webhooks_channel ON webhooks (channel_id);

CREATE TABLE webhook_uses (
    webhook_id ID PRIMARY KEY
        REFERENCES webhooks (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    used_at_ms ID NOT NULL
) STRICT;
