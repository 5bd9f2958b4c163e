"""Encrypted DMs: the formats that the server verifies and stores."""
