"""Operations on voice channels, DM calls, stages and the soundboard."""
