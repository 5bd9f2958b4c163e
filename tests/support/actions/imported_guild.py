"""An imported guild, with its original authors and their messages."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.core.errors import INVALID_FORM, ApiError
from hearth.core.imports.foreign import ForeignMember, ForeignUser
from hearth.core.imports.ports import FileUnavailableError
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from tests.support.actions.app import ANN, GUILD, MODS, TEXT, AppHarness
from tests.support.samples.images import still

EVE = ForeignUser(id=5 << 40, username="eve", global_name="Eve")
GUS = ForeignUser(id=6 << 40, username="gus")

single_process = pytest.mark.parametrize("app", [1], indirect=True)


async def _file(url: str, most_bytes: int) -> AsyncIterator[bytes]:
    if url == "lost":
        raise FileUnavailableError("file_not_in_export")
    yield still("png", 8, 8) if url == "picture" else b"no picture"


class ImportedGuild:
    """The import of one guild. eve was a moderator with a nickname."""

    def __init__(
        self, app: AppHarness, authors: AuthorImporter, guild_id: int, channel_id: int
    ) -> None:
        self.app, self.runtime, self.authors = app, app.leader_of(guild_id), authors
        self.guild_id, self.channel_id = guild_id, channel_id

    @classmethod
    async def open(
        cls,
        app: AppHarness,
        guild_id: int = GUILD,
        channel_id: int = TEXT,
        *,
        foreign_id: int = GUILD,
        token: str | None = None,
    ) -> "ImportedGuild":
        """Begin an import into a guild that exists."""
        authors = await AuthorImporter.open(
            app.leader_of(guild_id), guild_id, "discord", foreign_id, _file, token
        )
        await authors.import_members([ForeignMember(user=EVE, nick="Evie", roles=[MODS])])
        app.leader.settings.scale = 100
        return cls(app, authors, guild_id, channel_id)

    async def write(
        self,
        user: ForeignUser,
        text: str = "old",
        *mentions: ForeignUser,
        channel_id: int = 0,
        **fields: Any,
    ) -> int:
        """Import a message as an import does, and return its ID. `{}` stands for a mention."""
        ids, out = await self.authors.resolve([user, *mentions])
        named = tuple(ids[mention.id] for mention in mentions)
        message = Message(
            id=self.runtime.make_id(),
            channel_id=channel_id or self.channel_id,
            author_id=ids[user.id],
            type=0,
            content=text.format(*(f"<@{item}>" for item in named)),
            mentions=named,
            **fields,
        )
        async with self.authors.apply_claims([] if user.id in out else [message]) as final:
            for item in final:
                entry = LogEntry(EntryKind.IMPORT, item.channel_id, item.id, encode_record(item))
                await self.runtime.append(await self.runtime.load_aggregate(self.guild_id), entry)
        return message.id

    async def read(self, channel_id: int = 0) -> list[Any]:
        """Return the messages after all sweeps, the oldest first."""
        await self.app.run_job(sweep_all)
        at = channel_id or self.channel_id
        return (await self.app.call("list_messages", ANN, channel_id=at))[::-1]

    async def writers(self, channel_id: int = 0) -> list[str]:
        """Return the usernames of the authors of the messages."""
        return [item["author"]["username"] for item in await self.read(channel_id)]

    async def steer(self, step: str, user_id: int = 0, *, by: int = ANN, of: int = EVE.id) -> Any:
        """Take an administrator's step. The member asks before ann assigns."""
        if step == "assign" and by == ANN:
            await self.claim(user_id, "request", author_id=of)
        body = {"step": step, "user_id": user_id or None}
        at = {"guild_id": self.guild_id, "author_id": of}
        return await self.app.call("steer_imported_author", by, body, **at)

    async def claim(self, who: int, step: str, **more: Any) -> Any:
        """Take a member's step."""
        body = {"step": step, "username": "Eve", **more}
        return await self.app.call("claim_imported_author", who, body, guild_id=self.guild_id)

    async def listed(self, **query: str) -> Any:
        """Return the administrators' list."""
        at = self.guild_id
        return await self.app.call("list_imported_authors", ANN, query=query, guild_id=at)


async def form_error_code(work: Any) -> str:
    """Return the code of the form error with which a call fails."""
    with pytest.raises(ApiError) as caught:
        await work
    assert caught.value.error is INVALID_FORM, caught.value.error
    (field,) = caught.value.body["errors"].values()
    return field["_errors"][0]["code"]
