"""Builds the release artifacts. `__main__.py` runs the steps."""
