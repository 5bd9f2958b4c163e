"""Maps user IDs in a copy of a bot's own JSON and SQLite files."""
