"""Huge guilds: workers hold partial replicas, and leaders supply the rest."""
