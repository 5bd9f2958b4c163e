"""Models and events for users, relationships, presence and settings."""
