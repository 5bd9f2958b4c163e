"""The operation that moves messages, and its outbox step."""
