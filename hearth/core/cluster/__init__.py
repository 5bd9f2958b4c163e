"""Cluster membership and leader election as pure state machines."""
