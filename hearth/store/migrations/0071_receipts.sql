-- The requests with an idempotency key that have taken effect.
CREATE TABLE receipts (
    hash BYTES PRIMARY KEY,
    fingerprint BYTES NOT NULL,
    at_ms ID NOT NULL,
    result TEXT
) STRICT;

CREATE INDEX receipts_by_time ON receipts (at_ms);
