"""Incoming webhooks, and followers of announcement channels."""
