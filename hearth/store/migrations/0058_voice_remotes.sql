-- A remote ends with the login that paired it. A row that expires is an unused pairing code.
CREATE TABLE voice_remotes (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    login BYTES NOT NULL REFERENCES tokens (hash) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    hash BYTES NOT NULL,
    name TEXT NOT NULL,
    created_at_ms ID NOT NULL,
    expires_at_ms ID,
    mobile INTEGER NOT NULL
) STRICT;

CREATE UNIQUE INDEX voice_remotes_hash ON voice_remotes (hash);
CREATE INDEX voice_remotes_user ON voice_remotes (user_id);
CREATE INDEX voice_remotes_login ON voice_remotes (login);
