"""Backup formats, the retention policy and the backup ports."""
