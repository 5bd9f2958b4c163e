"""Reads of applications: a part of the `Directory` port."""

from typing import Protocol

from hearth.core.models.application_emojis import ApplicationEmoji
from hearth.core.models.request_log import RequestLog
from hearth.core.models.users import Application


class Applications(Protocol):
    """Applications, and their emojis and request logs."""

    async def application(self, application_id: int) -> Application | None:
        """Return the application with an ID."""
        ...

    async def application_emoji(self, emoji_id: int) -> ApplicationEmoji | None:
        """Return an emoji of any application."""
        ...

    async def application_emojis(self, application_id: int) -> list[ApplicationEmoji]:
        """Return the emojis of an application, by ID."""
        ...

    async def request_log(self, application_id: int) -> RequestLog | None:
        """Return the stored refusals of an application."""
        ...
