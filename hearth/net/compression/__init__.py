"""Compression of the events and responses that users get, without exposing their secrets."""
