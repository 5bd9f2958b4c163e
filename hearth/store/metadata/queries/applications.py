"""SQL storage for applications, their emojis and their request logs."""

from hearth.core.bots.application_emojis import ApplicationEmoji
from hearth.core.bots.request_log import RequestLog
from hearth.core.users.models import Application
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

APPLICATIONS = Table(Application, "applications", ids=["id"])
APPLICATION_EMOJIS = Table(ApplicationEmoji, "application_emojis", ids=["id"])
REQUEST_LOGS = Table(
    RequestLog, "request_logs", ["application_id"], parents=[("applications", "application_id")]
)


class ApplicationQueries(BaseQueries):
    """Queries for applications."""

    async def owned_applications(self, owner_id: int) -> list[Application]:
        return await self._few(APPLICATIONS, "WHERE owner_id = ? ORDER BY id", owner_id)

    async def bot_application(self, bot_id: int) -> Application | None:
        return await self._one(APPLICATIONS, "bot_id = ?", bot_id)

    async def get_application(self, application_id: int) -> Application | None:
        return await self._one(APPLICATIONS, "id = ?", application_id)

    async def get_application_emoji(self, emoji_id: int) -> ApplicationEmoji | None:
        return await self._one(APPLICATION_EMOJIS, "id = ?", emoji_id)

    async def list_application_emojis(self, application_id: int) -> list[ApplicationEmoji]:
        clause = "WHERE application_id = ? ORDER BY id"
        return await self._few(APPLICATION_EMOJIS, clause, application_id)

    async def get_request_log(self, application_id: int) -> RequestLog | None:
        return await self._one(REQUEST_LOGS, "application_id = ?", application_id)
