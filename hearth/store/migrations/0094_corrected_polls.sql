-- The end that a poll had before a corrected clock moved it.
ALTER TABLE open_polls ADD COLUMN original_ends_at_ms ID;
