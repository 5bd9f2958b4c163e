"""Carries presence between processes and nodes."""
