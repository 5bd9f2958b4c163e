"""The first keyspace format, which upgrades read and rollbacks write."""
