"""Models, events and rules for guilds, channels, roles, members, bans and invites."""
