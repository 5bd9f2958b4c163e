"""Per-process state for authentication."""

import asyncio

from hearth.core.users.auth.ports import SsoProvider


class AuthState:
    """Single sign-on providers, and locks for one-time secrets."""

    def __init__(self) -> None:
        self.signing_key_lock = asyncio.Lock()
        """Held while the key for ID tokens is created."""
        self.ticket_lock = asyncio.Lock()
        """Held while a ticket is marked as used, so that it works for one call only."""
        self.sso_providers: dict[str, SsoProvider] = {}
        """The providers of single sign-on, by their ID in the settings."""
