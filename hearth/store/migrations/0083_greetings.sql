-- The greeting for new members goes to a channel, or is a DM from `greeting_sender_id`.
ALTER TABLE guilds ADD COLUMN greeting_text TEXT;
ALTER TABLE guilds ADD COLUMN greeting_channel_id ID;
ALTER TABLE guilds ADD COLUMN greeting_sender_id ID;

-- Whether a user's greeting is due (1) or done (2).
ALTER TABLE arrivals ADD COLUMN greeting INTEGER NOT NULL DEFAULT 0;

-- Whether a DM has nothing but greetings to this recipient.
ALTER TABLE recipients ADD COLUMN greeting_only INTEGER NOT NULL DEFAULT 0;
