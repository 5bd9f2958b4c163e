"""Startup and upkeep of the storage backends."""
