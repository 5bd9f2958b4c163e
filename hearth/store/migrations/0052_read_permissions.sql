-- The channel that a reader must see. Earlier entries get theirs when they are read.
ALTER TABLE audit_log ADD COLUMN channel_id ID;

-- The last overwrites of a deleted channel, which decide who reads its entries.
ALTER TABLE audit_log ADD COLUMN overwrites TEXT;

-- The channels that a template describes.
ALTER TABLE templates ADD COLUMN channel_ids TEXT;
