-- JSON.
ALTER TABLE bridged_channels ADD COLUMN agreement TEXT;
ALTER TABLE bridged_channels ADD COLUMN one_sided_ids TEXT NOT NULL DEFAULT '[]';
ALTER TABLE bridged_channels ADD COLUMN withheld_id ID NOT NULL DEFAULT 0;

ALTER TABLE channels ADD COLUMN bridged_title_ms ID;
ALTER TABLE bridge_changes ADD COLUMN is_removal INTEGER NOT NULL DEFAULT 0;

ALTER TABLE bridge_members ADD COLUMN is_banned INTEGER NOT NULL DEFAULT 0;

CREATE INDEX former_access_threads ON former_access (channel_id) WHERE thread = 1;

CREATE TABLE bridge_titles (
    id ID PRIMARY KEY,
    channel_id ID NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    outbound INTEGER NOT NULL,
    digest TEXT NOT NULL
) STRICT;

CREATE INDEX bridge_titles_channel ON bridge_titles (channel_id);

-- A forum post has the ID of its first message.
INSERT INTO bridge_titles (id, channel_id, outbound, digest)
SELECT id, channel_id, 1, '' FROM bridge_pairs
WHERE outbound = 1 AND id = stream_id AND remote_id <> 0;

-- A pause no longer drops the messages that wait on Discord.
UPDATE bridged_channels SET skipped_id = resumed_id
WHERE skipped_id > resumed_id
    AND (state = 'starting' OR reason IN ('visibility_here', 'visibility_there'));
