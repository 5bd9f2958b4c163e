"""Models for custom emojis and stickers."""
