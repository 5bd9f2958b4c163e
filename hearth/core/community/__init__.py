"""Models for discovery, templates, the widget, onboarding and membership screening."""
