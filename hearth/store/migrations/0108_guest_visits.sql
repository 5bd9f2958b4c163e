ALTER TABLE invites ADD COLUMN guest INTEGER NOT NULL DEFAULT 0;

-- A visit outlasts its guild, because the guest's account must still be deleted.
CREATE TABLE guest_visits (
    user_id ID PRIMARY KEY REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    guild_id ID NOT NULL,
    knock_id TEXT NOT NULL,
    address BYTES
) STRICT;

CREATE UNIQUE INDEX guest_visits_knock ON guest_visits (knock_id);
