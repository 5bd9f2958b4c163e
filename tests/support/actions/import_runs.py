"""Import jobs."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.actions.imports import tasks
from hearth.actions.messages.consumers import attachments, search, unread
from hearth.core.messages.record import decode_record
from tests.support.actions.accounts import register
from tests.support.actions.app import AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.fake_source import OLD, TALK, FakeSource


class ImportEnv:
    """An operator who imports the old community for dan."""

    def __init__(self, app: AppHarness, old: FakeSource, owner: int) -> None:
        self.app, self.runtime, self.old, self.owner = app, app.leader, old, owner
        self.id = ""

    async def check(self, **source: str) -> Any:
        """Check the source, and return the result."""
        wish = source or {"kind": "discord", "token": self.old.token}
        self.id = (await run_admin(self.app, "check_import", **wish))["id"]
        return await self.rested()

    async def step(self, step: str, **more: Any) -> Any:
        """Take a step, and return the import at once."""
        return await run_admin(self.app, "steer_import", id=self.id, step=step, **more)

    async def rested(self) -> Any:
        """Return the import once its task has ended."""
        for leader in self.app.leaders:
            if task := leader.imports.tasks.get(int(self.id)):
                await task
        return await self.shown()

    async def shown(self) -> Any:
        """Return the import as it is now."""
        return await run_admin(self.app, "show_import", id=self.id)

    async def whole(self, **source: str) -> Any:
        """Check and import the source."""
        await self.check(**source)
        await self.step("start", owner="dan")
        return await self.rested()

    async def held_after(self, pages: int) -> None:
        """Start an import, and return once it waits for a page."""
        self.old.pages_left = pages
        await self.check()
        await self.step("start", owner="dan")
        await self.old.held.wait()

    async def ids(self, channel_id: int) -> list[int]:
        """Return the stored messages of a channel, the oldest first."""
        return sorted(
            decode_record(item).id for item in await self.runtime.log.page(channel_id, 1000)
        )

    async def consume(self) -> None:
        """Let the journal's consumers catch up."""
        for consumer in (unread, attachments, search):
            while await consumer.step(self.runtime):
                pass


@pytest.fixture
async def move(app: AppHarness) -> AsyncIterator[ImportEnv]:
    old = FakeSource()
    old.say(TALK, range(35))
    for leader in app.leaders:
        leader.imports.open_source = old.open
    who = await app.entry.tokens.authenticate(await register(app, "dan"))
    assert who is not None
    if app.cluster:
        await app.move(OLD, app.leader)
    yield ImportEnv(app, old, who.user_id)
    await app.run_job(tasks.stop_import_tasks)
    await app.entry.tasks.wait("import-source")
    assert old.open_count == 0


def single_process(test: Any) -> Any:
    """Run a test once. What it checks happens within the guild's leader."""
    return pytest.mark.parametrize("app", [1], indirect=True)(test)


def losses(run: Any) -> dict[str, int]:
    return {loss["reason"]: loss["count"] for loss in run["losses"]}
