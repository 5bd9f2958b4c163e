"""A webhook that tests execute."""

from typing import Any

from hearth.core import errors
from hearth.core.operations import ANONYMOUS
from tests.support.actions.app import ANN, TEXT, AppHarness

NOBODY = 0
CHANGED = ["WEBHOOKS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]


class Hook:
    """A webhook, and the calls of someone who has its token."""

    def __init__(self, app: AppHarness, shown: Any) -> None:
        self.app, self.shown, self.id = app, shown, int(shown["id"])
        self.at: dict[str, Any] = {"webhook_id": self.id, "webhook_token": shown["token"]}
        app.principals[NOBODY] = ANONYMOUS

    @classmethod
    async def make(
        cls, app: AppHarness, who: int = ANN, channel: int = TEXT, **body: Any
    ) -> "Hook":
        body = {"name": "Builds", **body}
        instance = cls(app, await app.call("create_webhook", who, body, channel_id=channel))
        assert app.take_events() == CHANGED
        return instance

    async def call(self, name: str, body: Any = None, **more: Any) -> Any:
        self.app.clock.seconds += 2
        return await self.app.call(name, NOBODY, body, **self.at | more)

    async def post(self, content: str | None = "Done", **body: Any) -> Any:
        query = {"wait": "true"}
        created = await self.call("execute_webhook", {"content": content, **body}, query=query)
        assert self.app.take_events() == ["MESSAGE_CREATE"]
        return created

    async def expect_error(
        self, error: errors.ErrorSpec, name: str, body: Any = None, **more: Any
    ) -> Any:
        return await self.app.expect_error(error, name, NOBODY, body, **self.at | more)
