"""Poll models and vote events."""
