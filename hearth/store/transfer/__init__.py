"""Copies and verifies data between storage backends."""
