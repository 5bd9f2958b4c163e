"""Applications, their emojis and their request logs in SQL."""

from hearth.core.models.application_emojis import ApplicationEmoji
from hearth.core.models.request_log import RequestLog
from hearth.core.models.users import Application
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

APPLICATIONS = Table(Application, "applications", ids=["id"])
APPLICATION_EMOJIS = Table(ApplicationEmoji, "application_emojis", ids=["id"])
REQUEST_LOGS = Table(
    RequestLog, "request_logs", ["application_id"], follows=[("applications", "application_id")]
)


class ApplicationQueries(Queries):
    """Reads of applications."""

    async def applications_of(self, owner_id: int) -> list[Application]:
        return await self._few(APPLICATIONS, "WHERE owner_id = ? ORDER BY id", owner_id)

    async def application_of(self, bot_id: int) -> Application | None:
        return await self._one(APPLICATIONS, "bot_id = ?", bot_id)

    async def application(self, application_id: int) -> Application | None:
        return await self._one(APPLICATIONS, "id = ?", application_id)

    async def application_emoji(self, emoji_id: int) -> ApplicationEmoji | None:
        return await self._one(APPLICATION_EMOJIS, "id = ?", emoji_id)

    async def application_emojis(self, application_id: int) -> list[ApplicationEmoji]:
        rest = "WHERE application_id = ? ORDER BY id"
        return await self._few(APPLICATION_EMOJIS, rest, application_id)

    async def request_log(self, application_id: int) -> RequestLog | None:
        return await self._one(REQUEST_LOGS, "application_id = ?", application_id)
