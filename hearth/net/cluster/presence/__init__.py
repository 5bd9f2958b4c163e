"""Presence in a cluster: carries gossip between processes, and turns it into gateway events."""
