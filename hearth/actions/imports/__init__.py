"""Guild imports from Discord, Slack and Hearth, and guild exports."""
