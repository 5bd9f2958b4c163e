"""Messages in Cassandra. Each change is written there first, then to a local replica."""
