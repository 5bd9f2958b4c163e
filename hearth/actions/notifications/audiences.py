"""Finds the members who have a device or an email address. Fanout skips everyone else."""

from collections.abc import Collection, Mapping

from msgspec import Struct

from hearth.runtime.runtime import Runtime

REFRESH_INTERVAL_S = 5.0
"""How long a new device, address or member can go unnoticed."""


class Audience(Struct, frozen=True):
    """The reachable members of an aggregate, and those among them who have a device."""

    user_ids: set[int]
    push_users: set[int]


class AudienceCache:
    """The audiences of aggregates with recent messages. Its cost doesn't depend on other users."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._refreshed_at: float | None = None
        self._audiences: dict[int, Audience] = {}
        self.has_recipients = False
        """Whether anyone on the server can be notified."""

    async def refresh(self) -> None:
        """Drop stale audiences, and update `has_recipients`."""
        now = self._runtime.clock.now()
        if self._refreshed_at is None or now - self._refreshed_at >= REFRESH_INTERVAL_S:
            self.has_recipients = await self._runtime.metadata.has_reachable_users()
            self._refreshed_at, self._audiences = now, {}

    async def load(self, members: Mapping[int, Collection[int]]) -> Mapping[int, Audience]:
        """Return the audiences of aggregates, given their members."""
        missing = {id: {*ids} for id, ids in members.items() if id not in self._audiences}
        if missing:
            everyone = set[int]().union(*missing.values())
            push_users, email_users = await self._runtime.metadata.get_reachable_users(everyone)
            if not self._runtime.notifications.push_transports:
                push_users.clear()
            reachable = push_users | email_users
            for id, user_ids in missing.items():
                self._audiences[id] = Audience(user_ids & reachable, user_ids & push_users)
        return self._audiences
