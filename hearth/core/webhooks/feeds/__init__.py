"""Feeds: RSS, Atom and JSON feeds whose new entries a webhook posts."""
