"""Maintains the search index, which has one shard for each journal."""
