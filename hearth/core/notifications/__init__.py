"""Notification preferences, decision rules and formatting."""
