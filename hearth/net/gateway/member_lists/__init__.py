"""Lazy member lists: subscriptions, sorting and incremental updates."""
