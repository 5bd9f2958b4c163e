"""The full-text search index on SQLite FTS5."""
