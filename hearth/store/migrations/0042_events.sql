-- Scheduled events with their attendees, templates, and the widget.

-- An event outlives its channel, so that it returns with a restored channel. rule and exceptions
-- are JSON. From due_ms on, the server has something to do for the event.
CREATE TABLE scheduled_events (
    id ID PRIMARY KEY,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    creator_id ID,
    name TEXT NOT NULL,
    entity_type INTEGER NOT NULL,
    start_ms ID NOT NULL,
    end_ms ID,
    description TEXT,
    image TEXT,
    channel_id ID,
    location TEXT,
    status INTEGER NOT NULL,
    stage_id ID,
    rule TEXT,
    exceptions TEXT NOT NULL,
    reminded INTEGER NOT NULL,
    empty_since_ms ID,
    due_ms ID NOT NULL
) STRICT;

CREATE INDEX scheduled_events_guild ON scheduled_events (guild_id, status);
CREATE INDEX scheduled_events_due ON scheduled_events (due_ms);

-- occurrence_id is 0 for the whole series.
CREATE TABLE attendances (
    event_id ID NOT NULL REFERENCES scheduled_events (id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    occurrence_id ID NOT NULL,
    user_id ID NOT NULL,
    guild_id ID NOT NULL,
    attends INTEGER NOT NULL,
    PRIMARY KEY (event_id, user_id, occurrence_id),
    FOREIGN KEY (guild_id, user_id) REFERENCES members (guild_id, user_id)
        ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED
) STRICT;

CREATE INDEX attendances_member ON attendances (guild_id, user_id);

-- content is JSON.
CREATE TABLE templates (
    code TEXT PRIMARY KEY NOT NULL,
    guild_id ID NOT NULL REFERENCES guilds (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    creator_id ID NOT NULL,
    name TEXT NOT NULL,
    description TEXT,
    created_at_ms ID NOT NULL,
    updated_at_ms ID NOT NULL,
    content TEXT NOT NULL,
    usage_count INTEGER NOT NULL
) STRICT;

CREATE UNIQUE INDEX templates_guild ON templates (guild_id);

ALTER TABLE guilds ADD COLUMN widget_enabled INTEGER NOT NULL DEFAULT 0;
ALTER TABLE guilds ADD COLUMN widget_channel_id ID;
ALTER TABLE guilds ADD COLUMN widget_code TEXT;
