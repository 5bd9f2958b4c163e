"""OAuth2 and OpenID Connect, and applications that people add to their guilds."""
