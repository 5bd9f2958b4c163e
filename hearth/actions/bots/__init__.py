"""Applications and their bots: settings, emojis, commands and interactions."""
