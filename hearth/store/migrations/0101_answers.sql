ALTER TABLE channels ADD COLUMN questions INTEGER NOT NULL DEFAULT 0;

-- An answer has no foreign key, because the mark outlasts a deletion that can be undone.
ALTER TABLE channels ADD COLUMN answer_id ID;
ALTER TABLE channels ADD COLUMN answer_post_id ID;
CREATE INDEX channels_linked_answers ON channels (guild_id) WHERE answer_post_id IS NOT NULL;

-- A job summarizes the existing posts, because their replies are in the message log.
ALTER TABLE thread_counts ADD COLUMN is_summarized INTEGER NOT NULL DEFAULT 0;
ALTER TABLE thread_counts ADD COLUMN last_reply_id ID NOT NULL DEFAULT 0;
ALTER TABLE thread_counts ADD COLUMN last_author_id ID NOT NULL DEFAULT 0;
ALTER TABLE thread_counts ADD COLUMN other_reply_id ID NOT NULL DEFAULT 0;
ALTER TABLE thread_counts ADD COLUMN solved INTEGER NOT NULL DEFAULT 0;
CREATE INDEX thread_counts_unsummarized ON thread_counts (thread_id)
    WHERE is_summarized = 0 AND starter_id = thread_id;
