"""Scheduled backups, and restores and rollbacks from the console."""
