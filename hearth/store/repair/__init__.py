"""Offline repair of a damaged data directory."""
