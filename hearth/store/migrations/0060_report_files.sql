-- The files of reported messages. They outlive the message and its channel, until the decision.
CREATE TABLE report_files (
    id ID PRIMARY KEY,
    report_id ID NOT NULL REFERENCES reports (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    blob BYTES NOT NULL
) STRICT;

CREATE INDEX report_files_blob ON report_files (blob);
CREATE INDEX report_files_report ON report_files (report_id);
