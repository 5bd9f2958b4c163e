-- A change of the username reserves the old one, so that a recovery can restore it.
ALTER TABLE security_events ADD COLUMN skeleton TEXT;

CREATE INDEX security_events_skeleton ON security_events (skeleton, id) WHERE skeleton IS NOT NULL;
