"""Models, events and access rules for DMs and group DMs."""
