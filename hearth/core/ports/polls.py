"""Reads of open polls: a part of the `Directory` port."""

from typing import Protocol

from hearth.core.models.polls import OpenPoll


class Polls(Protocol):
    """Polls that wait for their end."""

    async def open_polls(self, limit: int) -> list[OpenPoll]:
        """Return up to `limit` polls without a result message, the one that ends first at first."""
        ...
