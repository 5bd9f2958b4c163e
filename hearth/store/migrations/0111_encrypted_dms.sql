-- Message records gain a ciphertext, which older versions would drop when they rewrite one.
ALTER TABLE users ADD COLUMN dm_card TEXT;
ALTER TABLE channels ADD COLUMN roster TEXT;
