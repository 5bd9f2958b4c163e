-- holds has a bit for each reason why a member can only read.
ALTER TABLE members ADD COLUMN holds INTEGER NOT NULL DEFAULT 0;

ALTER TABLE guilds ADD COLUMN home_header TEXT;
ALTER TABLE guilds ADD COLUMN vanity_code TEXT;
ALTER TABLE guilds ADD COLUMN invites_disabled_until_ms ID;
ALTER TABLE guilds ADD COLUMN dms_disabled_until_ms ID;
ALTER TABLE guilds ADD COLUMN raid_protection INTEGER NOT NULL DEFAULT 1;
ALTER TABLE guilds ADD COLUMN raid_limit INTEGER;
ALTER TABLE guilds ADD COLUMN raid_detected_at_ms ID;
ALTER TABLE guilds ADD COLUMN raid_until_ms ID;
ALTER TABLE guilds ADD COLUMN raid_counts_from_ms ID;

-- role_ids is a JSON array. A targeted invite has a row in invite_targets.
ALTER TABLE invites ADD COLUMN role_ids TEXT NOT NULL DEFAULT '[]';
ALTER TABLE invites ADD COLUMN streamer_id ID;
ALTER TABLE invites ADD COLUMN targeted INTEGER NOT NULL DEFAULT 0;

CREATE TABLE invite_targets (
    code TEXT PRIMARY KEY NOT NULL
        REFERENCES invites (code) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_ids TEXT NOT NULL,
    created_at_ms ID NOT NULL
) STRICT;

CREATE TABLE vanity_addresses (
    guild_id ID PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    code TEXT NOT NULL UNIQUE,
    uses INTEGER NOT NULL DEFAULT 0
) STRICT;

-- Everything that a guild shows to newcomers. The lists are JSON.
CREATE TABLE welcomes (
    guild_id ID PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    description TEXT,
    channels TEXT NOT NULL,
    form_description TEXT,
    form_fields TEXT NOT NULL,
    form_changed_at_ms ID,
    onboarding_enabled INTEGER NOT NULL,
    onboarding_mode INTEGER NOT NULL,
    prompts TEXT NOT NULL,
    default_channel_ids TEXT NOT NULL,
    guide_enabled INTEGER NOT NULL,
    guide_message TEXT NOT NULL,
    guide_author_ids TEXT NOT NULL,
    first_steps TEXT NOT NULL,
    resources TEXT NOT NULL
) STRICT;

-- The options of the onboarding that a member chose.
CREATE TABLE onboarding_answers (
    guild_id ID NOT NULL,
    user_id ID NOT NULL,
    option_ids TEXT NOT NULL,
    PRIMARY KEY (guild_id, user_id),
    FOREIGN KEY (guild_id, user_id)
        REFERENCES members (guild_id, user_id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

-- The invite and the people who invited and decided may be gone since.
CREATE TABLE join_requests (
    id ID NOT NULL,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    status TEXT NOT NULL,
    responses TEXT NOT NULL,
    invite_code TEXT,
    inviter_id ID,
    role_ids TEXT NOT NULL,
    reviewer_id ID,
    reviewed_at_ms ID,
    rejection_reason TEXT,
    PRIMARY KEY (guild_id, user_id)
) STRICT;

CREATE INDEX join_requests_status ON join_requests (guild_id, status, id);
CREATE INDEX join_requests_user ON join_requests (user_id);
