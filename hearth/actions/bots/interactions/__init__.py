"""Interactions: creation by users, delivery to bots, and their responses."""
