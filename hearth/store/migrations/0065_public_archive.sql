ALTER TABLE channels ADD COLUMN published INTEGER NOT NULL DEFAULT 0;
ALTER TABLE channels ADD COLUMN publish_apps INTEGER NOT NULL DEFAULT 0;
ALTER TABLE channels ADD COLUMN archive_invite TEXT;
ALTER TABLE channels ADD COLUMN renamed_by ID;
ALTER TABLE channels ADD COLUMN renamed_in_public INTEGER NOT NULL DEFAULT 0;
ALTER TABLE scheduled_messages ADD COLUMN public INTEGER NOT NULL DEFAULT 0;

CREATE INDEX channels_published ON channels (guild_id) WHERE published = 1;
CREATE INDEX channels_posts ON channels (parent_id, id, type) WHERE type = 11;

-- A choice outlasts the membership, because the messages do.
CREATE TABLE archive_consents (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    choice TEXT NOT NULL,
    PRIMARY KEY (guild_id, user_id)
) STRICT;

CREATE INDEX archive_consents_user ON archive_consents (user_id);
