-- Joining a voice channel with creates_rooms creates a temporary one. temporary is JSON.
ALTER TABLE channels ADD COLUMN creates_rooms INTEGER NOT NULL DEFAULT 0;
ALTER TABLE channels ADD COLUMN temporary TEXT;

CREATE INDEX channels_temporary ON channels (guild_id) WHERE temporary IS NOT NULL;
