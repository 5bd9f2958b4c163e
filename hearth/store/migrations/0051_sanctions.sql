-- What a guild remembers about a former member, so that leaving does not lift a sanction.
CREATE TABLE departures (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    expelled INTEGER NOT NULL,
    queued INTEGER NOT NULL,
    mute INTEGER NOT NULL,
    deaf INTEGER NOT NULL,
    timeout_until_ms ID,
    PRIMARY KEY (guild_id, user_id)
) STRICT;

CREATE INDEX departures_user ON departures (user_id);

-- Earlier bans, and earlier kicks (audit action 20) of people who have not come back.
INSERT INTO departures (guild_id, user_id, expelled, queued, mute, deaf)
SELECT guild_id, user_id, 1, 0, 0, 0 FROM bans
UNION
SELECT a.guild_id, u.id, 1, 0, 0, 0 FROM audit_log a JOIN users u ON u.id = a.target_id
WHERE a.action_type = 20
    AND NOT EXISTS (SELECT 1 FROM members m WHERE m.guild_id = a.guild_id AND m.user_id = u.id);

-- Pause the bots of banned people (hold 8).
UPDATE members SET holds = holds | 8
WHERE (guild_id, user_id) IN (
    SELECT b.guild_id, a.bot_id FROM bans b
    JOIN applications a ON a.owner_id = b.user_id
    JOIN guilds g ON g.id = b.guild_id AND g.owner_id <> a.bot_id
);

-- The login session that last wrote a scheduled message, as the hash of its token.
CREATE TABLE scheduled_logins (
    scheduled_id ID PRIMARY KEY
        REFERENCES scheduled_messages (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    login BYTES NOT NULL
) STRICT;
