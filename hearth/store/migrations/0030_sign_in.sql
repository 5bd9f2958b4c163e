-- Ways to log in without a password.

-- domain is the one that the passkey was created for. It works nowhere else.
CREATE TABLE passkeys (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    credential_id BYTES NOT NULL,
    public_key BYTES NOT NULL,
    sign_count ID NOT NULL,
    domain TEXT NOT NULL,
    name TEXT NOT NULL,
    used_at_ms ID
) STRICT;

CREATE UNIQUE INDEX passkeys_credential ON passkeys (credential_id);

CREATE INDEX passkeys_user ON passkeys (user_id);

-- Challenges that a passkey has answered, until they expire. Each one works once.
CREATE TABLE used_challenges (
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    challenge BYTES NOT NULL,
    expires_at_ms ID NOT NULL,
    PRIMARY KEY (user_id, challenge)
) STRICT;

-- Accounts at providers of OpenID Connect. Each belongs to one user, who has one at a provider.
CREATE TABLE identities (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    issuer TEXT NOT NULL,
    subject TEXT NOT NULL
) STRICT;

CREATE UNIQUE INDEX identities_subject ON identities (issuer, subject);

CREATE UNIQUE INDEX identities_user ON identities (user_id, issuer);
