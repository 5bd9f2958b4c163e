-- What a restore has kept from the data that it replaced. `backup` and `kept` are JSON.
CREATE TABLE kept_restrictions (
    id ID PRIMARY KEY NOT NULL,
    kind TEXT NOT NULL,
    guild_id ID REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    target_id ID,
    name TEXT NOT NULL,
    backup TEXT NOT NULL,
    kept TEXT NOT NULL
) STRICT;

CREATE INDEX kept_restrictions_guild ON kept_restrictions (guild_id);
CREATE INDEX kept_restrictions_user ON kept_restrictions (user_id);
