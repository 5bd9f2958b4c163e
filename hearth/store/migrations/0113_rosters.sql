-- The signed lists of an encrypted conversation's readers.
CREATE TABLE rosters (
    channel_id ID NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    position INTEGER NOT NULL,
    text TEXT NOT NULL,
    PRIMARY KEY (channel_id, position)
) STRICT;

ALTER TABLE scheduled_messages ADD COLUMN ciphertext BYTES;
ALTER TABLE scheduled_messages ADD COLUMN roster TEXT;
