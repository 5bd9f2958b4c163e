-- JSON, while the channel is bridged.
ALTER TABLE channels ADD COLUMN bridge TEXT;

-- No row refers to channels: webhooks and copies on Discord outlast their deletion.
CREATE TABLE bridged_channels (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    import_id ID NOT NULL,
    state TEXT NOT NULL,
    reason TEXT NOT NULL,
    webhook_id ID NOT NULL,
    webhook_token BYTES,
    local_audience TEXT NOT NULL,
    remote_audience TEXT NOT NULL,
    first_id ID NOT NULL,
    resumed_id ID NOT NULL,
    skipped_id ID NOT NULL,
    last_notice TEXT NOT NULL
) STRICT;

CREATE INDEX bridged_channels_guild ON bridged_channels (guild_id);

CREATE TABLE bridge_streams (
    id ID PRIMARY KEY,
    channel_id ID NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    remote_id ID NOT NULL,
    last_id ID NOT NULL
) STRICT;

CREATE INDEX bridge_streams_remote ON bridge_streams (channel_id, remote_id);

CREATE TABLE bridge_pairs (
    channel_id ID NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    id ID NOT NULL,
    stream_id ID NOT NULL,
    remote_id ID NOT NULL,
    after_id ID NOT NULL,
    outbound INTEGER NOT NULL,
    version TEXT NOT NULL,
    removed INTEGER NOT NULL,
    PRIMARY KEY (channel_id, id)
) STRICT;

CREATE INDEX bridge_pairs_remote ON bridge_pairs (channel_id, remote_id);
CREATE INDEX bridge_pairs_stream ON bridge_pairs (stream_id);
CREATE INDEX bridge_pairs_undeleted ON bridge_pairs (channel_id, id) WHERE version = 'undeleted';

CREATE TABLE bridge_changes (
    id ID PRIMARY KEY,
    channel_id ID NOT NULL
        REFERENCES bridged_channels (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    stream_id ID NOT NULL,
    message_id ID NOT NULL
) STRICT;

CREATE INDEX bridge_changes_order ON bridge_changes (channel_id, message_id);

CREATE TABLE bridge_consents (
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    enabled INTEGER NOT NULL,
    changed_at_ms ID NOT NULL,
    PRIMARY KEY (guild_id, user_id)
) STRICT;

CREATE INDEX bridge_consents_user ON bridge_consents (user_id);

CREATE TABLE bridge_members (
    id ID PRIMARY KEY
        REFERENCES imported_authors (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    roles TEXT NOT NULL,
    timeout_until_ms ID NOT NULL
) STRICT;

-- The bridge adds a page for each message, and mostly looks up recent ones.
CREATE INDEX imported_pages_last ON imported_pages (channel_id, last_id);
