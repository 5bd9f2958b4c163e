"""The server side of DAVE, the protocol for end-to-end encrypted calls."""
