"""Discovery, templates, the widget, onboarding and membership screening."""
