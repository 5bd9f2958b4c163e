"""Operations on messages and everything that is attached to them."""
