-- Lists are JSON arrays. The people, roles and channels that a rule names may be gone since.
CREATE TABLE automod_rules (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    creator_id ID NOT NULL,
    editor_id ID NOT NULL,
    name TEXT NOT NULL,
    trigger_type INTEGER NOT NULL,
    enabled INTEGER NOT NULL,
    keywords TEXT NOT NULL,
    patterns TEXT NOT NULL,
    allow_list TEXT NOT NULL,
    presets TEXT NOT NULL,
    mention_limit INTEGER NOT NULL,
    mention_raids INTEGER NOT NULL,
    actions TEXT NOT NULL,
    exempt_roles TEXT NOT NULL,
    exempt_channels TEXT NOT NULL
) STRICT;

CREATE INDEX automod_rules_guild ON automod_rules (guild_id);

-- A report outlasts the message, the channel and the account that it is about.
CREATE TABLE reports (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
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

-- Earlier bans have the ID 0.
ALTER TABLE bans ADD COLUMN id ID NOT NULL DEFAULT 0;

CREATE TABLE appeals (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    ban_id ID NOT NULL,
    text TEXT NOT NULL,
    state TEXT NOT NULL,
    answer TEXT NOT NULL,
    moderator_id ID,
    decided_at_ms ID,
    seen INTEGER NOT NULL
) STRICT;

CREATE INDEX appeals_guild ON appeals (guild_id, id);
CREATE INDEX appeals_user ON appeals (user_id);
