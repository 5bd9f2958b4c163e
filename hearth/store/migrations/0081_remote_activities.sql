-- Remotes that are already paired never asked to set an activity, so they can't.
ALTER TABLE voice_remotes ADD COLUMN sets_activity INTEGER NOT NULL DEFAULT 0;
