"""Encrypted conversations: their rosters, and the checks of their messages."""
