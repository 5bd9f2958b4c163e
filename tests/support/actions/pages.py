"""A shared page, with shorthands for its editors."""

from collections.abc import Sequence
from typing import Any

from tests.support.actions.app import ANN, GUILD, TEXT, AppHarness


class Page:
    """A message that is a page. `at` has the path parameters of its operations."""

    def __init__(self, app: AppHarness, channel_id: int, message_id: int) -> None:
        self.app = app
        self.at: dict[str, Any] = {"channel_id": channel_id, "message_id": message_id}

    @classmethod
    async def create(
        cls,
        app: AppHarness,
        text: str = "one",
        who: int = ANN,
        role_ids: Sequence[int] = (GUILD,),
        channel_id: int = TEXT,
    ) -> "Page":
        app.clock.seconds += 5
        sent = await app.call("create_message", who, {"content": text}, channel_id=channel_id)
        page = cls(app, channel_id, int(sent["id"]))
        await page.share(who, *role_ids)
        return page

    async def call(self, name: str, who: int, body: Any = None, **params: int) -> Any:
        self.app.clock.seconds += 5
        result = await self.app.call(name, who, body, **self.at, **params)
        self.app.commits.clear()
        return result

    async def share(self, who: int, *role_ids: int) -> None:
        await self.call("put_page", who, {"role_ids": role_ids})

    async def read(self) -> Any:
        return await self.call("get_message", ANN)

    async def draft(self, text: str) -> dict[str, Any]:
        """Return an edit that is based on the current version."""
        return {"content": text, "page_version_id": (await self.read())["page"]["version_id"]}

    async def edit(self, who: int, text: str, **more: object) -> Any:
        return await self.call("update_message", who, await self.draft(text) | more)

    async def history(self) -> list[tuple[int, str]]:
        """Return each version's author and text, oldest first."""
        versions = await self.call("list_page_versions", ANN)
        return [(int(each["author_id"]), each["content"]) for each in reversed(versions)]
