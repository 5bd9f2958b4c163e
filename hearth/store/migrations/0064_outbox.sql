-- Pending steps of changes. A row normally exists for milliseconds.
CREATE TABLE outbox (
    id ID PRIMARY KEY,
    partition_id INTEGER NOT NULL,
    operation TEXT NOT NULL,
    params TEXT NOT NULL,
    body BYTES NOT NULL
) STRICT;

-- Where a cluster has recently published each user's stored changes.
CREATE TABLE stream_positions (
    user_id ID NOT NULL,
    generation ID NOT NULL,
    last_offset ID NOT NULL,
    at_ms ID NOT NULL,
    PRIMARY KEY (user_id, generation)
) STRICT;
