"""Models, events and access rules for threads and forum posts."""
