"""Imports of communities, the claims of their authors, and the export of a community."""
