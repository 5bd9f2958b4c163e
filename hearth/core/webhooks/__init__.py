"""Turns the requests of senders for Slack and of GitHub into messages."""
