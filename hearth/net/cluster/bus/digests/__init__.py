"""Digests: summaries of a large guild's topic, for the workers where nobody looks at it."""
