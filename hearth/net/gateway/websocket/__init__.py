"""WebSocket handshakes, framing and compression."""
