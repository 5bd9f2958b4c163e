-- A former owner's greeting by DM goes on after a transfer, although they no longer manage the guild.
ALTER TABLE guilds ADD COLUMN greeting_inherited INTEGER NOT NULL DEFAULT 0;
