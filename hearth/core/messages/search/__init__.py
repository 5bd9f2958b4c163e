"""Message search: queries, documents and the index interface."""
