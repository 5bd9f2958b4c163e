"""Models and events for saved messages and reminders."""
