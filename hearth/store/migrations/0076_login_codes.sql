-- A code that logs in another device. It ends with the login that created it.
CREATE TABLE login_codes (
    login BYTES PRIMARY KEY NOT NULL REFERENCES tokens (hash) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    link_hash BYTES NOT NULL,
    code_hash BYTES NOT NULL,
    started_at_ms ID NOT NULL,
    address BYTES,
    token BYTES,
    device BYTES,
    approved INTEGER NOT NULL
) STRICT;

CREATE UNIQUE INDEX login_codes_link ON login_codes (link_hash);
CREATE UNIQUE INDEX login_codes_code ON login_codes (code_hash);
CREATE INDEX login_codes_user ON login_codes (user_id);
