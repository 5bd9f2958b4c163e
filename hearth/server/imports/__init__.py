"""Opens import sources: export archives and Discord's API."""
