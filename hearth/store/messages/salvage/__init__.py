"""Rebuilds a damaged message log from what is readable, and from a backup."""
