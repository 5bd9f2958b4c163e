"""Models, events and tokens for interactions."""
