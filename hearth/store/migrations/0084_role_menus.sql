-- The role for new members, as JSON.
ALTER TABLE guilds ADD COLUMN auto_role TEXT;

-- id is the message's. The channel and the author may be gone, and options is JSON.
CREATE TABLE role_menus (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id ID NOT NULL,
    channel_id ID NOT NULL,
    author_id ID NOT NULL,
    has_buttons INTEGER NOT NULL,
    single_select INTEGER NOT NULL,
    options TEXT NOT NULL,
    PRIMARY KEY (guild_id, id)
) STRICT;
