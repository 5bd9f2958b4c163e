-- A leader that takes over partitions looks for unfinished work without scanning these tables.
CREATE INDEX accounts_deleted ON accounts (user_id) WHERE disabled = 3;
CREATE INDEX members_temporary ON members (guild_id) WHERE temporary = 1;
CREATE INDEX emojis_unavailable ON emojis (guild_id) WHERE available = 0;
CREATE INDEX stickers_unavailable ON stickers (guild_id) WHERE available = 0;
CREATE INDEX moderator_actions_undone ON moderator_actions (id) WHERE undone = 1;
CREATE INDEX accounts_operator ON accounts (user_id) WHERE operator = 1;
CREATE INDEX imported_authors_objection ON imported_authors (mark);
