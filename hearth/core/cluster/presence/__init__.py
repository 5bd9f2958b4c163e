"""Presence gossip: its records, the table that holds them, and the protocol that spreads them."""
