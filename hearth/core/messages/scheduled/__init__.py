"""Models and events for scheduled messages."""
