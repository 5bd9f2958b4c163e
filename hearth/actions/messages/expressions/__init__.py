"""Operations on custom emojis and stickers."""
