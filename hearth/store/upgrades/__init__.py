"""Pre-upgrade snapshots, rollbacks and replacement of the executable."""
