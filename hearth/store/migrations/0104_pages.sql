-- An index of the messages that are shared pages. The message log has their current text.
CREATE TABLE pages (
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    message_id ID NOT NULL,
    guild_id ID NOT NULL,
    page_id ID NOT NULL,
    author_id ID NOT NULL,
    editor_id ID NOT NULL,
    title TEXT,
    PRIMARY KEY (channel_id, message_id)
) STRICT;

CREATE INDEX pages_guild ON pages (guild_id, message_id);
CREATE INDEX pages_page ON pages (page_id);
CREATE INDEX pages_author ON pages (author_id);
CREATE INDEX pages_editor ON pages (editor_id);

-- Their earlier texts. They have no channel, so they stay as they are when a page moves.
CREATE TABLE page_versions (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    page_id ID NOT NULL,
    id ID NOT NULL,
    author_id ID NOT NULL,
    editor_ids TEXT NOT NULL,
    content TEXT NOT NULL,
    public INTEGER NOT NULL,
    action_id ID REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    PRIMARY KEY (guild_id, page_id, id)
) STRICT;

CREATE INDEX page_versions_author ON page_versions (author_id, id);
CREATE INDEX page_versions_action ON page_versions (action_id);
