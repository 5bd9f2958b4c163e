-- A JSON array with a user's ID for each time that a recovery replaced their URL.
ALTER TABLE webhooks ADD COLUMN recovered_ids TEXT NOT NULL DEFAULT '[]';
