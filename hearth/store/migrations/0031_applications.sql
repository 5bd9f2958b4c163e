-- Settings of applications. tags, redirect_uris and install_scopes are JSON arrays.
-- secret_hash is the SHA-256 of the client secret.
ALTER TABLE applications ADD COLUMN description TEXT NOT NULL DEFAULT '';
ALTER TABLE applications ADD COLUMN icon TEXT;
ALTER TABLE applications ADD COLUMN cover_image TEXT;
ALTER TABLE applications ADD COLUMN tags TEXT NOT NULL DEFAULT '[]';
ALTER TABLE applications ADD COLUMN bot_public INTEGER NOT NULL DEFAULT 0;
ALTER TABLE applications ADD COLUMN bot_require_code_grant INTEGER NOT NULL DEFAULT 0;
ALTER TABLE applications ADD COLUMN redirect_uris TEXT NOT NULL DEFAULT '[]';
ALTER TABLE applications ADD COLUMN secret_hash BYTES;
ALTER TABLE applications ADD COLUMN interactions_endpoint_url TEXT;
ALTER TABLE applications ADD COLUMN install_scopes TEXT NOT NULL DEFAULT '[]';
ALTER TABLE applications ADD COLUMN install_permissions ID NOT NULL DEFAULT 0;
ALTER TABLE applications ADD COLUMN custom_install_url TEXT;

-- Emojis that a bot can use everywhere. user_id uploaded the picture, and may be gone since.
CREATE TABLE application_emojis (
    id ID PRIMARY KEY,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    user_id ID NOT NULL,
    animated INTEGER NOT NULL DEFAULT 0
) STRICT;

CREATE INDEX application_emojis_application ON application_emojis (application_id);

-- The last refusals of each application, as a JSON array.
CREATE TABLE request_logs (
    application_id ID PRIMARY KEY
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    refusals TEXT NOT NULL
) STRICT;
