-- The member who last edited a rule. It is NULL if the operator set or restored the rule.
-- From here on, a channel's limits can exempt it from its guild's rule, and edits can be undone.
ALTER TABLE retention_rules ADD COLUMN author_id ID;
