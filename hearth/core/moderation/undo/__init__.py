"""Recorded moderator actions and their reversible effects."""
