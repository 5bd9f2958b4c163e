"""Webhook models, and converters for Slack and GitHub payloads."""
