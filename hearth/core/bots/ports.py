"""The `MetadataStore` queries for applications."""

from typing import Protocol

from hearth.core.bots.application_emojis import ApplicationEmoji
from hearth.core.bots.request_log import RequestLog
from hearth.core.users.models import Application


class ApplicationStore(Protocol):
    """Applications, and their emojis and request logs."""

    async def get_application(self, application_id: int) -> Application | None:
        """Return the application with an ID."""
        ...

    async def get_application_emoji(self, emoji_id: int) -> ApplicationEmoji | None:
        """Return an emoji of any application."""
        ...

    async def list_application_emojis(self, application_id: int) -> list[ApplicationEmoji]:
        """Return an application's emojis, by ID."""
        ...

    async def get_request_log(self, application_id: int) -> RequestLog | None:
        """Return an application's request log."""
        ...
