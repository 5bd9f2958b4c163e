"""Moves messages between the channels of a guild, and finds them afterward."""
