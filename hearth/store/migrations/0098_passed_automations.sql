-- The automations that passed on with a transfer. Only these return if the guild is taken back.
ALTER TABLE owner_actions ADD COLUMN automations TEXT NOT NULL DEFAULT '[]';
