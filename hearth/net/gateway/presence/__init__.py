"""Publishes the presence of sessions, and decides who sees whose."""
