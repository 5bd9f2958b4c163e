-- Who has uploaded each avatar, emoji and other image or sound. Older ones count against nobody.
ALTER TABLE assets ADD COLUMN uploader_id ID;
ALTER TABLE assets ADD COLUMN size INTEGER NOT NULL DEFAULT 0;

CREATE INDEX assets_uploader ON assets (uploader_id, size);

-- The person behind each bot or webhook that has sent files, which outlive their sender.
CREATE TABLE file_senders (
    id ID PRIMARY KEY,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX file_senders_user ON file_senders (user_id);
