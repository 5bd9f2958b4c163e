"""A fake import source that tests can change, pause and break."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

from hearth.core.ids import first_id
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ForeignRole,
    ForeignThreadState,
    ForeignUser,
    ImportLoss,
    SourceSurvey,
)
from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import FileUnavailableError, ImportSource, ImportSourceError
from hearth.core.permissions import DEFAULT_PERMISSIONS

OLD = first_id(1_600_000_000_000)
TALK, NEWS, THREAD, ROLE, EVE = OLD + 1, OLD + 2, OLD + 3, OLD + 4, OLD + 5
PAGE = 10


def old_id(number: int) -> int:
    """Return the ID of a message."""
    return OLD + ((number + 1) << 22)


def channel(id: int, name: str) -> ForeignChannel:
    """Return a text channel that everyone sees."""
    return ForeignChannel(id=id, type=0, name=name, permission_overwrites=[])


class FakeSource:
    """Two channels and an archived thread. Only the token `token` opens it for a bot."""

    def __init__(self) -> None:
        roles = [
            ForeignRole(id=OLD, permissions=DEFAULT_PERMISSIONS),
            ForeignRole(id=ROLE, name="elders"),
        ]
        channels = [channel(TALK, "talk"), channel(NEWS, "news")]
        self.community = ForeignGuild(id=OLD, name="Old den", roles=roles, channels=channels)
        state = ForeignThreadState()
        self.side = [
            ForeignChannel(id=THREAD, type=11, name="side", parent_id=TALK, thread_metadata=state)
        ]
        self.said: dict[int, list[ForeignMessage]] = {}
        self.files: dict[str, bytes] = {}
        self.roles_of_eve: list[int] = []
        self.foreseen: list[ImportLoss] = []
        self.token, self._given = "first", ""
        self.open_count = 0
        self.away = False
        self.pages_left: int | None = None
        """After this many pages, the source sets `held` and waits for `released`."""
        self.held, self.released = asyncio.Event(), asyncio.Event()

    def say(self, channel_id: int, numbers: range | list[int], **more: Any) -> None:
        """Add messages, each with its number in ID and text."""
        author = ForeignUser(id=EVE, username="eve")
        reported = self.said.setdefault(channel_id, [])
        for number in numbers:
            fields = {"id": old_id(number), "author": author, "content": f"word{number}"} | more
            reported.append(ForeignMessage(**fields))
        reported.sort(key=lambda item: item.id)

    async def open(self, wish: SourceSpec) -> ImportSource:
        """Replace the server's source factory."""
        self._given = wish.token or self.token
        self.open_count += 1
        return self

    def _authorize(self) -> None:
        if self._given != self.token:
            raise ImportSourceError("token_refused")

    async def survey(self) -> SourceSurvey:
        counts = {id: len(reported) for id, reported in self.said.items()}
        guild, threads = await self.get_guild(), len(self.side)
        return SourceSurvey(guild=guild, threads=threads, messages=counts, losses=self.foreseen)

    async def get_guild(self) -> ForeignGuild:
        self._authorize()
        if self.away:
            raise ImportSourceError("source_unreachable")
        return self.community

    async def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        yield self.side

    async def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        yield [ForeignMember(user=ForeignUser(id=EVE, username="eve"), roles=self.roles_of_eve)]

    async def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        yield []

    async def iter_messages(
        self, channel_id: int, after: int
    ) -> AsyncIterator[list[ForeignMessage]]:
        reported = [item for item in self.said.get(channel_id, []) if item.id > after]
        for start in range(0, len(reported), PAGE):
            if self.pages_left == 0:
                self.held.set()
                await self.released.wait()
            elif self.pages_left is not None:
                self.pages_left -= 1
            self._authorize()
            yield reported[start : start + PAGE]

    async def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        if url not in self.files:
            raise FileUnavailableError("file_not_in_source")
        yield self.files[url]

    def take_losses(self) -> list[ImportLoss]:
        return []

    async def close(self) -> None:
        self.open_count -= 1
