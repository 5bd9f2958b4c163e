"""Exports of communities as files: their folder, safe reading, and the sources that read them."""
