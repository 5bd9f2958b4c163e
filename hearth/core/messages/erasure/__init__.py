"""Tracking and redacting copies of deleted messages, titles and names."""
