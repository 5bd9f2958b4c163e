"""The in-memory state that operations act on, and the dispatcher that runs them."""
