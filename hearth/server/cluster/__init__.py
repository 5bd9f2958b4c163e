"""Startup and shutdown of a cluster node's agent and workers."""
