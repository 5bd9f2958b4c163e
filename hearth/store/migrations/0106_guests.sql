-- A guest's account exists for one call.
ALTER TABLE users ADD COLUMN guest INTEGER NOT NULL DEFAULT 0;

-- No foreign keys: a guest must stay confined when their channel or their host is gone.
ALTER TABLE members ADD COLUMN guest_channel_id ID;
ALTER TABLE members ADD COLUMN guest_host_id ID;
