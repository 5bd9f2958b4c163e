"""Models and events for OAuth2, OpenID Connect and guild integrations."""
