"""Huge guilds in a cluster: workers hold partial replicas, and leaders supply the rest."""
