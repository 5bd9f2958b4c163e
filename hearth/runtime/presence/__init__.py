"""Tracks who is online, as far as this process needs to know."""
