"""Message models and events, and the interface of the message log."""
