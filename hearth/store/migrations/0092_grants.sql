-- What works at the upgrade keeps working until the person behind it loses access.
ALTER TABLE integrations ADD COLUMN is_cap_deferred INTEGER NOT NULL DEFAULT 0;
UPDATE integrations SET is_cap_deferred = 1
WHERE guild_id IN (SELECT id FROM guilds WHERE bots_capped = 0);

ALTER TABLE webhooks ADD COLUMN outlives_creator INTEGER NOT NULL DEFAULT 0;
UPDATE webhooks SET outlives_creator = 1;

ALTER TABLE departures ADD COLUMN demoted INTEGER NOT NULL DEFAULT 0;

-- No foreign key: the link must stay void after this person's account is deleted.
ALTER TABLE claim_secrets ADD COLUMN issuer_id ID;
