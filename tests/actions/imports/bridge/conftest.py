"""Fixtures for the bridge."""

from tests.support.actions.bridge import imported, it

__all__ = ["imported", "it"]
