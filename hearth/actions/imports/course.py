"""The stored record of one import, while a task works on it."""

import asyncio
import secrets
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Any

from msgspec.structs import replace

from hearth.core.commits import Noun
from hearth.core.imports.foreign import Loss
from hearth.core.imports.progress import added, with_losses
from hearth.core.imports.state import Counts, Import, SourceWish
from hearth.core.models.accounts import ACTIVE
from hearth.core.ports.imports import Source, SourceFailed
from hearth.core.seal import NONCE_BYTES, seal, unseal
from hearth.world.world import World

_USE = "import token"


def sealed(world: World, token: str) -> bytes:
    """Return a bot's token as it is stored."""
    return seal(world.settings.key, _USE, token.encode(), secrets.token_bytes(NONCE_BYTES))


def token_of(world: World, run: Import) -> str | None:
    """Return the token of an import's bot, or None if it is no longer stored."""
    plain = None if run.token is None else unseal(world.settings.key, _USE, run.token)
    return None if plain is None else plain.decode()


def service_of(run: Import) -> str:
    """Return the service that the IDs of an import's source belong to."""
    if run.address is not None:
        return "hearth"
    return "discord" if run.kind == "dce" else run.kind


async def can_own(world: World, user_id: int) -> bool:
    """Return whether a user is a person with an active account."""
    users, account = await world.directory.users([user_id]), await world.directory.account(user_id)
    return bool(users) and not users[0].bot and (account is None or account.disabled == ACTIVE)


@asynccontextmanager
async def closing(source: Source) -> AsyncGenerator[Source]:
    """Close a source after the block."""
    try:
        yield source
    finally:
        await source.close()


class Course:
    """An import as it is stored. Only its task changes it, and steps end that task first."""

    def __init__(self, world: World, run: Import) -> None:
        self.world = world
        self.run = run
        self._saving = asyncio.Lock()
        self._saved_at = world.clock.now()

    async def open_source(self) -> Source:
        """Return the import's source, which the caller closes. Raises `SourceFailed`."""
        run = self.run
        token = token_of(self.world, run)
        if token is None and run.kind == "discord":
            raise SourceFailed("token_missing")
        wish = SourceWish(
            kind=run.kind,
            path=run.path,
            address=run.address,
            guild_id=run.source_guild_id,
            token=token or "",
        )
        return await self.world.importing.open(wish)

    async def save(
        self,
        nouns: Sequence[Noun] = (),
        *,
        done: Counts = Counts(),  # noqa: B008 - it is frozen
        read: int = 0,
        losses: Iterable[Loss] = (),
        repeated: Iterable[Loss] = (),
        **fields: Any,
    ) -> None:
        """Store progress in one transaction with `nouns`. `with_losses` explains `repeated`."""
        async with self._saving:
            run = self.advanced(done=done, read=read, losses=losses, repeated=repeated, **fields)
            await self.world.write([*nouns, run])
            self.run = run

    def advanced(
        self,
        *,
        done: Counts,
        read: int = 0,
        losses: Iterable[Loss] = (),
        repeated: Iterable[Loss] = (),
        **fields: Any,
    ) -> Import:
        """Return the record with more progress, for a caller that stores it."""
        run, now = self.run, self.world.clock.now()
        worked_ms, self._saved_at = int((now - self._saved_at) * 1000), now
        report = run.losses
        if losses := list(losses):
            report = with_losses(report, losses)
        if repeated := list(repeated):
            report = with_losses(report, repeated, repeated=True)
        return replace(
            run,
            done=added(run.done, done),
            messages_read=run.messages_read + read,
            losses=report,
            worked_ms=run.worked_ms + (worked_ms if run.phase else 0),
            **fields,
        )
