-- Interactions that a bot has answered, for an hour. token_hash is the SHA-256 of the token.
-- record and modal are JSON. message_id is the message that @original names.
CREATE TABLE interactions (
    id ID PRIMARY KEY,
    token_hash BYTES NOT NULL,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    record TEXT NOT NULL,
    message_id ID,
    loading INTEGER NOT NULL DEFAULT 0,
    modal TEXT
) STRICT;

CREATE INDEX interactions_application ON interactions (application_id);
CREATE INDEX interactions_channel ON interactions (channel_id);
CREATE INDEX interactions_user ON interactions (user_id);

-- Messages that only user_id sees, for a day. record has the form of the message log.
CREATE TABLE ephemeral_messages (
    id ID PRIMARY KEY,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    record BYTES NOT NULL
) STRICT;

CREATE INDEX ephemeral_messages_application ON ephemeral_messages (application_id);
CREATE INDEX ephemeral_messages_channel ON ephemeral_messages (channel_id);
CREATE INDEX ephemeral_messages_user ON ephemeral_messages (user_id);

-- The only user who can renew the address of a file in an ephemeral message, a command or a modal.
ALTER TABLE attachments ADD COLUMN reader_id ID;
