"""The first keyspace format, which upgrades read."""
