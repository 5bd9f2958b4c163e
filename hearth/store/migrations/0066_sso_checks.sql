-- State for the periodic check of a linked account. The refresh token is encrypted.
ALTER TABLE identities ADD COLUMN refresh_token BYTES;
ALTER TABLE identities ADD COLUMN sent_at_ms ID;
ALTER TABLE identities ADD COLUMN unconfirmed_since_ms ID;
ALTER TABLE identities ADD COLUMN locked INTEGER NOT NULL DEFAULT 0;
ALTER TABLE identities ADD COLUMN grants TEXT NOT NULL DEFAULT '[]';
