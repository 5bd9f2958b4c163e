"""Registration, login, sessions, two-factor authentication, passkeys and SSO."""
