"""Reads a Slack workspace export."""
