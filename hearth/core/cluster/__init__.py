"""Cluster membership, partition assignment and presence as pure state machines."""
