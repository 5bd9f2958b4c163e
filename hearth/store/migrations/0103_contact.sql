-- Where members contact the moderators. The channel and the role may be gone.
ALTER TABLE guilds ADD COLUMN contact_channel_id ID;
ALTER TABLE guilds ADD COLUMN contact_role_id ID;

-- Whether a private thread is a member's request to the moderators.
ALTER TABLE channels ADD COLUMN contact INTEGER NOT NULL DEFAULT 0;
