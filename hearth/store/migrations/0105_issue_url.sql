-- The target of `#1234` in a guild's messages.
ALTER TABLE guilds ADD COLUMN issue_url TEXT;
