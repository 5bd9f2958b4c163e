"""Models, events and rules for moderation."""
