"""Fetching link previews and adding them to messages."""
