"""Claims, with which users take over the messages of their imported accounts."""
