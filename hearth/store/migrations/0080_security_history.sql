-- A session keeps its ID when its token is replaced. `method_id` is a passkey or an identity.
ALTER TABLE tokens ADD COLUMN session_id ID;
ALTER TABLE tokens ADD COLUMN method_id ID;

-- Logins, and changes to the ways into an account.
CREATE TABLE security_events (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    type TEXT NOT NULL,
    detail TEXT,
    target_id ID,
    session_id ID,
    os TEXT,
    platform TEXT,
    alert INTEGER NOT NULL
) STRICT;

CREATE INDEX security_events_user ON security_events (user_id, id);
CREATE INDEX security_events_alerts ON security_events (user_id, id) WHERE alert = 1;

-- A replaced email address, while its link can still take the account back.
CREATE TABLE former_addresses (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    link_hash BYTES NOT NULL,
    address BYTES NOT NULL,
    hash BYTES NOT NULL,
    verified_at_ms ID NOT NULL,
    session_id ID
) STRICT;

CREATE INDEX former_addresses_user ON former_addresses (user_id);
CREATE UNIQUE INDEX former_addresses_link ON former_addresses (link_hash);
