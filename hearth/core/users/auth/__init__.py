"""Authentication: account models, passkeys, SSO, TOTP and login throttling."""
