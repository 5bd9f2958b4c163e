"""Copies all messages between a keyspace and a log file, for backups, transfers and upgrades."""
