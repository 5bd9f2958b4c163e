-- The people of imported communities. Their users are deleted with the community.
ALTER TABLE users ADD COLUMN imported_in ID
    REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED;
ALTER TABLE users ADD COLUMN imported_name TEXT;

CREATE INDEX users_imported ON users (imported_in) WHERE imported_in IS NOT NULL;

CREATE TABLE origins (
    guild_id ID PRIMARY KEY REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    service TEXT NOT NULL,
    foreign_id ID NOT NULL,
    bot_token BYTES,
    bot_until_ms ID NOT NULL,
    invite_code TEXT
) STRICT;

CREATE TABLE imported_authors (
    id ID PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    mark TEXT NOT NULL,
    foreign_id ID,
    username TEXT NOT NULL,
    folded TEXT NOT NULL,
    nick TEXT,
    roles TEXT NOT NULL,
    banned INTEGER NOT NULL,
    pictured INTEGER NOT NULL,
    state INTEGER NOT NULL
) STRICT;

CREATE UNIQUE INDEX imported_authors_mark ON imported_authors (guild_id, mark);
CREATE INDEX imported_authors_name ON imported_authors (guild_id, username);
CREATE INDEX imported_authors_guild ON imported_authors (guild_id, id);

CREATE TABLE former_access (
    author_id ID NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL,
    thread INTEGER NOT NULL,
    allow ID NOT NULL,
    deny ID NOT NULL,
    PRIMARY KEY (author_id, channel_id)
) STRICT;

-- A claim stays when the account is deleted, because the messages stay with that account.
CREATE TABLE claims (
    author_id ID PRIMARY KEY
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL,
    user_id ID NOT NULL,
    proof TEXT NOT NULL,
    at_ms ID NOT NULL,
    restored INTEGER NOT NULL
) STRICT;

CREATE INDEX claims_user ON claims (user_id);
CREATE INDEX claims_guild ON claims (guild_id);

CREATE TABLE claim_requests (
    author_id ID NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL,
    at_ms ID NOT NULL,
    note TEXT NOT NULL,
    proof TEXT,
    PRIMARY KEY (author_id, user_id)
) STRICT;

CREATE INDEX claim_requests_user ON claim_requests (user_id);
CREATE INDEX claim_requests_guild ON claim_requests (guild_id, at_ms);

CREATE TABLE claim_secrets (
    author_id ID NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    kind TEXT NOT NULL,
    hash BYTES NOT NULL,
    expires_at_ms ID NOT NULL,
    made_at_ms ID NOT NULL,
    made INTEGER NOT NULL,
    guesses INTEGER NOT NULL,
    PRIMARY KEY (author_id, kind)
) STRICT;

CREATE TABLE author_sweeps (
    id ID PRIMARY KEY,
    author_id ID NOT NULL
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL,
    user_id ID
) STRICT;

CREATE INDEX author_sweeps_author ON author_sweeps (author_id);

-- No foreign key: an objection outlasts the community.
CREATE TABLE objections (
    mark TEXT PRIMARY KEY NOT NULL,
    state INTEGER NOT NULL
) STRICT;
