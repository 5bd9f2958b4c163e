"""Voice states, calls, stages and the soundboard: models, events and permissions."""
