-- Cassandra gets a journal per partition, which earlier versions cannot read, so they must reject
-- this database, and the upgrade must take a snapshot.

-- Exports and purges find a user's rows without reading everyone's.
CREATE INDEX channels_owner ON channels (owner_id, guild_id) WHERE owner_id IS NOT NULL;
CREATE INDEX reports_user ON reports (user_id);
CREATE INDEX reports_channel ON reports (channel_id);
CREATE INDEX audit_log_user ON audit_log (user_id, action_type);
DROP INDEX audit_log_target;
CREATE INDEX audit_log_target ON audit_log (target_id, guild_id, id);
CREATE INDEX moderator_actions_target ON moderator_actions (target_id);
CREATE INDEX moderator_notes_author ON moderator_notes (author_id);
CREATE INDEX operator_log_person ON operator_log (person_id, id);
CREATE INDEX invites_inviter ON invites (inviter_id);
CREATE INDEX webhooks_user ON webhooks (user_id);

-- The authors of the messages in each report's context.
CREATE TABLE report_authors (
    report_id ID NOT NULL REFERENCES reports (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    author_id ID NOT NULL,
    PRIMARY KEY (report_id, author_id)
) STRICT;

CREATE INDEX report_authors_author ON report_authors (author_id);

-- The engines share no JSON functions. Quotes in strings are escaped, so only keys match.
INSERT INTO report_authors (report_id, author_id)
WITH RECURSIVE tails (id, tail, is_match) AS (
    SELECT id, context, 0 FROM reports
    UNION ALL
    SELECT id, substr(tail, INSTR(tail, ',"author_id":') + 13), 1 FROM tails
    WHERE INSTR(tail, ',"author_id":') > 0
)
SELECT DISTINCT id, CAST(substr(tail, 1, INSTR(tail, ',') - 1) AS ID) FROM tails WHERE is_match = 1;

-- The partitions in which a user has notifications waiting. -1 stands for any partition.
CREATE TABLE waiting_users (
    user_id ID NOT NULL REFERENCES users (id) ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED,
    partition_id INTEGER NOT NULL,
    PRIMARY KEY (user_id, partition_id)
) STRICT;

CREATE INDEX waiting_users_partition ON waiting_users (partition_id, user_id);

INSERT INTO waiting_users (user_id, partition_id)
SELECT user_id, -1 FROM notification_decisions WHERE INSTR(data, CAST('waiting' AS BYTES)) > 0;
