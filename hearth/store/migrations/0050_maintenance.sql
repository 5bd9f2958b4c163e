-- The settings that operators have changed in the console: one row, sealed with the server's key.
CREATE TABLE stored_settings (
    id INTEGER PRIMARY KEY,
    revision ID NOT NULL,
    content BYTES NOT NULL
) STRICT;

-- The figures behind the graphs of the console. Slots are used again, so the table does not grow.
CREATE TABLE figures (
    step_s INTEGER NOT NULL,
    slot INTEGER NOT NULL,
    at_s ID NOT NULL,
    minutes INTEGER NOT NULL,
    online ID NOT NULL,
    messages ID NOT NULL,
    in_voice ID NOT NULL,
    busy_permille ID NOT NULL,
    memory_bytes ID NOT NULL,
    free_bytes ID NOT NULL,
    lag_ms ID NOT NULL,
    PRIMARY KEY (step_s, slot)
) STRICT;
