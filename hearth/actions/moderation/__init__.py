"""Moderation tools: member search, automod, raid protection, reports and undo."""
