"""A house whose guild was imported, with old authors and their messages."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.actions.imports.authors import Authors
from hearth.actions.imports.moving import sweep_all
from hearth.core.errors import INVALID_FORM, Refused
from hearth.core.imports.foreign import ForeignMember, ForeignUser
from hearth.core.models.messages import Message
from hearth.core.ports.imports import FileLost
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from tests.actions.house import ANN, GUILD, MODS, TEXT, House
from tests.pictures import still

EVE = ForeignUser(id=5 << 40, username="eve", global_name="Eve")
GUS = ForeignUser(id=6 << 40, username="gus")

one_world = pytest.mark.parametrize("house", [1], indirect=True)


async def _file(url: str, most_bytes: int) -> AsyncIterator[bytes]:
    if url == "lost":
        raise FileLost("file_not_in_export")
    yield still("png", 8, 8) if url == "picture" else b"no picture"


class Imported:
    """The import of one guild. eve was a moderator with a nickname."""

    def __init__(self, house: House, authors: Authors, guild_id: int, channel_id: int) -> None:
        self.house, self.world, self.authors = house, house.owner, authors
        self.guild_id, self.channel_id = guild_id, channel_id

    @classmethod
    async def open(
        cls,
        house: House,
        guild_id: int = GUILD,
        channel_id: int = TEXT,
        *,
        foreign_id: int = GUILD,
        token: str | None = None,
    ) -> "Imported":
        """Begin an import into a guild that exists."""
        authors = await Authors.open(house.owner, guild_id, "discord", foreign_id, _file, token)
        await authors.remember_members([ForeignMember(user=EVE, nick="Evie", roles=[MODS])])
        house.owner.settings.scale = 100
        return cls(house, authors, guild_id, channel_id)

    async def write(
        self, user: ForeignUser, text: str = "old", *mentions: ForeignUser, channel_id: int = 0
    ) -> int:
        """Import a message as an import does, and return its ID. `{}` stands for a mention."""
        ids, out = await self.authors.of([user, *mentions])
        named = tuple(ids[each.id] for each in mentions)
        message = Message(
            id=self.world.make_id(),
            channel_id=channel_id or self.channel_id,
            author_id=ids[user.id],
            type=0,
            content=text.format(*(f"<@{each}>" for each in named)),
            mentions=named,
        )
        async with self.authors.writing([] if user.id in out else [message]) as final:
            for each in final:
                entry = Entry(Kind.IMPORT, each.channel_id, each.id, encode(each))
                await self.world.post(await self.world.home(self.guild_id), entry)
        return message.id

    async def read(self, channel_id: int = 0) -> list[Any]:
        """Return the messages after all sweeps, the oldest first."""
        await sweep_all(self.world)
        at = channel_id or self.channel_id
        return (await self.house.call("list_messages", ANN, channel_id=at))[::-1]

    async def writers(self, channel_id: int = 0) -> list[str]:
        """Return the usernames of the authors of the messages."""
        return [each["author"]["username"] for each in await self.read(channel_id)]

    async def steer(self, step: str, user_id: int = 0, *, by: int = ANN, of: int = EVE.id) -> Any:
        """Take an administrator's step. The member asks before ann assigns."""
        if step == "assign" and by == ANN:
            await self.claim(user_id, "request", author_id=of)
        body = {"step": step, "user_id": user_id or None}
        at = {"guild_id": self.guild_id, "author_id": of}
        return await self.house.call("steer_imported_author", by, body, **at)

    async def claim(self, who: int, step: str, **more: Any) -> Any:
        """Take a member's step."""
        body = {"step": step, "username": "Eve", **more}
        return await self.house.call("claim_imported_author", who, body, guild_id=self.guild_id)

    async def listed(self, **query: str) -> Any:
        """Return the administrators' list."""
        at = self.guild_id
        return await self.house.call("list_imported_authors", ANN, query=query, guild_id=at)


async def fault(work: Any) -> str:
    """Return the code of the form error with which a call fails."""
    with pytest.raises(Refused) as caught:
        await work
    assert caught.value.error is INVALID_FORM, caught.value.error
    (field,) = caught.value.body["errors"].values()
    return field["_errors"][0]["code"]
