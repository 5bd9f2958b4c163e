-- When the user marked the channel as unread, or 0. Read marks from before then are ignored.
ALTER TABLE read_states ADD COLUMN unread_at_ms ID NOT NULL DEFAULT 0;
