-- Names and avatars that a user posts under. tags is JSON.
CREATE TABLE characters (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    avatar TEXT,
    tags TEXT NOT NULL DEFAULT '[]',
    source TEXT
) STRICT;

CREATE INDEX characters_user ON characters (user_id);

ALTER TABLE scheduled_messages ADD COLUMN character TEXT;
