-- Deletions and transfers of guilds, for as long as they can be undone. A guild in deleted_guilds
-- is erased only once it has no deletion here. user_id is the owner who acted, or NULL for the
-- operator. It has no foreign key, because deleting an account must not erase a guild.
CREATE TABLE owner_actions (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID,
    at_ms ID NOT NULL,
    is_deletion INTEGER NOT NULL
) STRICT;

CREATE INDEX owner_actions_guild ON owner_actions (guild_id, id);
CREATE INDEX owner_actions_user ON owner_actions (user_id);

-- spare: owner_actions

-- The actions of one request share a group, and are undone together.
ALTER TABLE moderator_actions ADD COLUMN group_id ID;

CREATE INDEX moderator_actions_group ON moderator_actions (group_id, undone, id);
