"""Scheduled events: models, recurrence rules and status transitions."""
