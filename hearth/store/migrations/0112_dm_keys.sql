-- Users' public keys for encrypted DMs, current and retired.
CREATE TABLE dm_cards (
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    hash TEXT NOT NULL,
    key TEXT NOT NULL,
    recipient TEXT NOT NULL,
    published_at_ms ID NOT NULL,
    PRIMARY KEY (user_id, hash)
) STRICT;

-- Files that only the card's DM key opens, or the passkey that holds a copy of it.
CREATE TABLE dm_key_files (
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    card TEXT NOT NULL,
    name TEXT NOT NULL,
    version ID NOT NULL,
    passkey_id ID REFERENCES passkeys (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    data BYTES NOT NULL,
    PRIMARY KEY (user_id, card, name)
) STRICT;

CREATE INDEX dm_key_files_passkey ON dm_key_files (passkey_id);

ALTER TABLE login_codes ADD COLUMN transfer BYTES;
