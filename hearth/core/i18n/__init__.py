"""Translations of server-generated emails, notifications and pages."""
