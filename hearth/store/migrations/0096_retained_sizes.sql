-- A file that a moderator can restore still counts against its sender's allowance.
ALTER TABLE kept_blobs ADD COLUMN uploader_id ID;
ALTER TABLE kept_blobs ADD COLUMN size INTEGER NOT NULL DEFAULT 0;

CREATE INDEX kept_blobs_uploader ON kept_blobs (uploader_id, size);
