-- The reasons of earlier bans stay private.
ALTER TABLE bans ADD COLUMN reason_shown INTEGER NOT NULL DEFAULT 0;
