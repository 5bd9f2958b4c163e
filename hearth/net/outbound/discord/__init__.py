"""A Discord API client for imports and claim verification."""
