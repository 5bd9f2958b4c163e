-- Messages that repeat text from elsewhere. A source channel of NULL means that the source is erased.
CREATE TABLE copies (
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id ID NOT NULL,
    source_channel_id ID REFERENCES channels (id) ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED,
    source_id ID NOT NULL,
    hidden INTEGER NOT NULL,
    PRIMARY KEY (channel_id, id)
) STRICT;

CREATE INDEX copies_source ON copies (source_id);
CREATE INDEX copies_source_channel ON copies (source_channel_id);
CREATE INDEX copies_hidden ON copies (hidden) WHERE hidden = 1;

-- Thread titles that a ban has removed, for its undo.
CREATE TABLE kept_titles (
    thread_id ID PRIMARY KEY
        REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    action_id ID NOT NULL
        REFERENCES moderator_actions (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    name TEXT NOT NULL
) STRICT;

CREATE INDEX kept_titles_action ON kept_titles (action_id);
CREATE INDEX kept_titles_user ON kept_titles (user_id);

-- How far the erasure of each deleted account has come.
CREATE TABLE erasures (
    user_id ID PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    state INTEGER NOT NULL
) STRICT;
