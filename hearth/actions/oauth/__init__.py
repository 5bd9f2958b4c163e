"""The OAuth2 and OpenID Connect provider, and application installs in guilds."""
