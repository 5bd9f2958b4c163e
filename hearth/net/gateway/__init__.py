"""The WebSocket gateway: connections, sessions and event fan-out."""
