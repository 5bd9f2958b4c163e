"""Network protocols: REST, the gateway, voice signaling, and RPC between processes."""
