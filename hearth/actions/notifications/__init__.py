"""Push and email notifications for users who are away, and reminders."""
