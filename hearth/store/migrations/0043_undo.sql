-- Actions of moderators with their effects as JSON, for as long as they can be undone.
-- From here on, the journal of the message log can have entries that restore a message.
CREATE TABLE moderator_actions (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID,
    action_type INTEGER NOT NULL,
    target_id ID,
    reason TEXT,
    effects TEXT NOT NULL,
    undoes ID,
    undone INTEGER NOT NULL DEFAULT 0
) STRICT;

CREATE INDEX moderator_actions_guild ON moderator_actions (guild_id, id);

-- A deleted channel keeps its row until its action expires. An action cannot go before it.
CREATE TABLE deleted_channels (
    channel_id ID PRIMARY KEY
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    action_id ID NOT NULL REFERENCES moderator_actions (id) DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX deleted_channels_action ON deleted_channels (action_id);

CREATE TABLE kept_members (
    action_id ID NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    member TEXT,
    PRIMARY KEY (action_id, user_id)
) STRICT;

CREATE INDEX kept_members_user ON kept_members (user_id, guild_id);

-- record has the form of the message log. marks is JSON.
CREATE TABLE kept_messages (
    id ID NOT NULL,
    action_id ID NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    channel_id ID NOT NULL
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    author_id ID REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    record BYTES NOT NULL,
    pinned_at_ms ID,
    marks TEXT NOT NULL,
    PRIMARY KEY (action_id, id)
) STRICT;

CREATE INDEX kept_messages_id ON kept_messages (id);
CREATE INDEX kept_messages_channel ON kept_messages (channel_id);
CREATE INDEX kept_messages_author ON kept_messages (author_id, id);

-- Files of kept messages, and pictures of roles and members. No address leads to them.
CREATE TABLE kept_blobs (
    action_id ID NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL,
    blob BYTES NOT NULL,
    message_id ID,
    user_id ID REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    asset TEXT,
    PRIMARY KEY (action_id, name),
    FOREIGN KEY (action_id, message_id) REFERENCES kept_messages (action_id, id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX kept_blobs_blob ON kept_blobs (blob);
CREATE INDEX kept_blobs_message ON kept_blobs (action_id, message_id);
CREATE INDEX kept_blobs_user ON kept_blobs (user_id);

-- The action that keeps the messages of a sweep. Without one, they are erased.
ALTER TABLE ban_sweeps ADD COLUMN action_id ID;
