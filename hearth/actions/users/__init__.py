"""Operations on profiles, relationships, presence, read states and settings."""
