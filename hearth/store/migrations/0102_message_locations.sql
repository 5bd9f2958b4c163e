-- Where a moved message is, for old links and replies. The row outlasts its former channels.
CREATE TABLE message_locations (
    id ID PRIMARY KEY,
    channel_id ID NOT NULL REFERENCES channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    former_channel_ids TEXT NOT NULL
) STRICT;

CREATE INDEX message_locations_channel ON message_locations (channel_id);
