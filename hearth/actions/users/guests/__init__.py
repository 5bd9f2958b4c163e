"""Guests in calls, from the knock to the end of their account."""
