-- The records that moderators keep of people. They stay when the person leaves the guild.
CREATE TABLE arrivals (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    code TEXT,
    inviter_id ID,
    PRIMARY KEY (guild_id, user_id)
) STRICT;

CREATE INDEX arrivals_user ON arrivals (user_id);

CREATE TABLE former_names (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    folded TEXT NOT NULL,
    until_ms ID NOT NULL,
    PRIMARY KEY (guild_id, user_id, name)
) STRICT;

CREATE INDEX former_names_user ON former_names (user_id);

CREATE TABLE member_flags (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    PRIMARY KEY (guild_id, user_id)
) STRICT;

CREATE INDEX member_flags_user ON member_flags (user_id);

-- A note stays when the account of its author is deleted.
CREATE TABLE moderator_notes (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    author_id ID NOT NULL,
    content TEXT NOT NULL
) STRICT;

CREATE INDEX moderator_notes_user ON moderator_notes (user_id, guild_id);

CREATE INDEX audit_log_target ON audit_log (guild_id, target_id, id);

-- day counts from 1970 in UTC.
CREATE TABLE visits (
    user_id ID PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    day INTEGER NOT NULL
) STRICT;

-- Existing accounts begin with their latest trace: a log-in, a request, or a message that they read.
INSERT INTO visits (user_id, day)
SELECT user_id, max(at_ms) / 86400000
FROM (
    SELECT user_id, created_at_ms AS at_ms FROM tokens
    UNION ALL
    SELECT t.user_id, u.used_at_ms FROM tokens t JOIN token_uses u ON u.hash = t.hash
    UNION ALL
    SELECT user_id, (last_message_id >> 22) + 1420070400000 FROM read_states
) AS traces
GROUP BY user_id;
