-- A log-in skips the read states of archived threads. For a plain id, SQLite would prefer the
-- table to this index, and read a page for each thread.
CREATE INDEX channels_unarchived ON channels ((id + 0)) WHERE archived = 0;
