-- Entries of the console name the person, and say what was asked for and how it ended.
ALTER TABLE operator_log ADD COLUMN person_id ID NOT NULL DEFAULT 0;
ALTER TABLE operator_log ADD COLUMN summary TEXT NOT NULL DEFAULT '';
ALTER TABLE operator_log ADD COLUMN refused INTEGER NOT NULL DEFAULT 0;

-- People see the password links that operators have created for them.
CREATE INDEX operator_log_target ON operator_log (target_id, id);
