ALTER TABLE uploads ADD COLUMN received_bytes ID NOT NULL DEFAULT 0;
ALTER TABLE uploads ADD COLUMN epoch ID NOT NULL DEFAULT 0;

-- What has arrived of unfinished resumable uploads.
CREATE TABLE upload_parts (
    upload_name TEXT NOT NULL
        REFERENCES uploads (name) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    start ID NOT NULL,
    blob BYTES NOT NULL,
    PRIMARY KEY (upload_name, start)
) STRICT;

CREATE INDEX upload_parts_blob ON upload_parts (blob);
