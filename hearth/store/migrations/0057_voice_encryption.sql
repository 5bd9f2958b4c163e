-- 'off', 'preferred' or 'required'. NULL is the default, 'preferred'.
ALTER TABLE channels ADD COLUMN voice_encryption TEXT;
