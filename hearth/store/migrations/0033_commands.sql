-- The commands of applications. A global command has no guild.
CREATE TABLE commands (
    id ID PRIMARY KEY,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    version ID NOT NULL,
    type INTEGER NOT NULL,
    name TEXT NOT NULL,
    description TEXT NOT NULL,
    name_localizations TEXT,
    description_localizations TEXT,
    options TEXT NOT NULL,
    default_member_permissions ID,
    dm_permission INTEGER NOT NULL,
    contexts TEXT,
    integration_types TEXT NOT NULL,
    nsfw INTEGER NOT NULL
) STRICT;

CREATE INDEX commands_application ON commands (application_id, guild_id, version);
CREATE INDEX commands_guild ON commands (guild_id);

-- A guild's overwrites for one command. Without command_id, they are for the whole application.
CREATE TABLE command_permissions (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id ID NOT NULL,
    application_id ID NOT NULL
        REFERENCES applications (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    command_id ID REFERENCES commands (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    overwrites TEXT NOT NULL,
    PRIMARY KEY (guild_id, id)
) STRICT;

CREATE INDEX command_permissions_application ON command_permissions (application_id);
CREATE INDEX command_permissions_command ON command_permissions (command_id);
