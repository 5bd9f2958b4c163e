-- PostgreSQL skips this file.

DROP INDEX scheduled_messages_spare;

CREATE INDEX scheduled_messages_spare ON scheduled_messages (
    id, user_id, channel_id, due_at_ms, content, reply_to, ping, tried_at_ms, error_code, error,
    files, stickers, pushed, public, restricted
) WHERE typeof(rowid) = 'integer';
