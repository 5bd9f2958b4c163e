-- OAuth2, and applications that people add to guilds. Each hash is the SHA-256 of a secret.

CREATE TABLE authorizations (
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    scopes TEXT NOT NULL,
    created_at_ms ID NOT NULL,
    PRIMARY KEY (user_id, application_id)
) STRICT;

CREATE INDEX authorizations_application ON authorizations (application_id);

-- guild_id and channel_id have no foreign key: the exchange checks them again.
CREATE TABLE authorization_codes (
    hash BYTES PRIMARY KEY NOT NULL,
    user_id ID NOT NULL,
    application_id ID NOT NULL,
    scopes TEXT NOT NULL,
    expires_at_ms ID NOT NULL,
    redirect_uri TEXT NOT NULL,
    redirect_named INTEGER NOT NULL,
    challenge TEXT,
    nonce TEXT,
    guild_id ID,
    permissions ID,
    installs INTEGER NOT NULL,
    channel_id ID,
    used INTEGER NOT NULL,
    FOREIGN KEY (user_id, application_id) REFERENCES authorizations (user_id, application_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX authorization_codes_authorization ON authorization_codes (user_id, application_id);

CREATE TABLE access_tokens (
    hash BYTES PRIMARY KEY NOT NULL,
    user_id ID NOT NULL,
    application_id ID NOT NULL,
    scopes TEXT NOT NULL,
    expires_at_ms ID NOT NULL,
    refresh_hash BYTES,
    code_hash BYTES,
    FOREIGN KEY (user_id, application_id) REFERENCES authorizations (user_id, application_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX access_tokens_authorization ON access_tokens (user_id, application_id);

CREATE UNIQUE INDEX access_tokens_refresh ON access_tokens (refresh_hash);

CREATE TABLE signing_keys (
    id ID PRIMARY KEY,
    private_key BYTES NOT NULL
) STRICT;

-- user_id has no foreign key: the bot must stay capped after this person's account is deleted.
CREATE TABLE integrations (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    bot_id ID NOT NULL,
    user_id ID NOT NULL,
    scopes TEXT NOT NULL,
    PRIMARY KEY (guild_id, application_id)
) STRICT;

CREATE INDEX integrations_application ON integrations (application_id);

ALTER TABLE guilds ADD COLUMN bots_capped INTEGER NOT NULL DEFAULT 0;

-- A JSON array of [user ID, name]: the names that a bot gave to the people of its group DM.
ALTER TABLE channels ADD COLUMN nicks TEXT NOT NULL DEFAULT '[]';
