"""Webhooks: secret addresses through which other services post messages."""
