"""The web pages of the public archive. They are imported at the first request."""
