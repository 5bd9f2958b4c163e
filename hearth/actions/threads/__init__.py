"""Operations on threads and forum posts."""
