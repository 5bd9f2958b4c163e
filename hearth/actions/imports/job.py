"""The persistent state of an import while its task is running."""

import asyncio
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Any

from msgspec.structs import replace

from hearth.actions.imports.remote_source import RemoteSource
from hearth.core.commits import Entity
from hearth.core.encryption import unseal
from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.models import ImportCounts, ImportRun, SourceSpec
from hearth.core.imports.ports import ImportSource, ImportSourceError
from hearth.core.imports.progress import add_counts, merge_losses
from hearth.core.imports.reasons import DATA_UNCONFIRMED
from hearth.core.ports.errors import StorageError, awaits_confirmation
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

_KEY_PURPOSE = "import token"


def encrypt_bot_token(runtime: Runtime, token: str) -> bytes:
    """Encrypt a bot token for storage."""
    return runtime.seal(_KEY_PURPOSE, token.encode())


def decrypt_bot_token(runtime: Runtime, run: ImportRun) -> str | None:
    """Return the token of an import's bot, or None if it is no longer stored."""
    plain = None if run.token is None else unseal(runtime.settings.key, _KEY_PURPOSE, run.token)
    return None if plain is None else plain.decode()


def get_source_service(run: ImportRun) -> str:
    """Return the service that the IDs of an import's source belong to."""
    if run.address is not None:
        return "hearth"
    return "discord" if run.kind == "dce" else run.kind


def is_storage_error(error: Exception) -> bool:
    """Return whether a store has failed, here or in another process."""
    if isinstance(error, ApiError):
        return error.error is STORAGE_FULL
    return isinstance(error, StorageError)


def explain_storage_error(error: Exception) -> str:
    """Return the reason to show for an error that `is_storage_error` matches."""
    return DATA_UNCONFIRMED if awaits_confirmation(error) else "disk_full"


async def can_own_guild(runtime: Runtime, user_id: int) -> bool:
    """Return whether a user is a human with an active account."""
    users, account = (
        await runtime.metadata.users([user_id]),
        await runtime.metadata.account(user_id),
    )
    return bool(users) and not users[0].bot and (account is None or account.disabled == ACTIVE)


@asynccontextmanager
async def closing_source(source: ImportSource) -> AsyncGenerator[ImportSource]:
    """Close a source after the block."""
    try:
        yield source
    finally:
        await source.close()


@asynccontextmanager
async def locked_guild(runtime: Runtime, guild_id: int) -> AsyncGenerator[Aggregate]:
    """Hold the lock of a guild that this process leads."""
    aggregate = await runtime.load_aggregate(guild_id)
    state = aggregate.call_state
    state.calls += 1
    try:
        async with state.lock:
            yield aggregate
    finally:
        state.calls -= 1
        aggregate.release_if_idle()


class ImportJob:
    """Wraps a stored import. Only its task modifies it; operator actions stop that task first."""

    def __init__(self, runtime: Runtime, run: ImportRun) -> None:
        self.runtime = runtime
        self.run = run
        self.round_due = asyncio.Event()
        self._rounds, self._is_synced = asyncio.Condition(), False
        self._save_lock = asyncio.Lock()
        self._saved_at = runtime.clock.now()

    @asynccontextmanager
    async def running_round(self) -> AsyncGenerator[None]:
        """Run a round in the block, and tell `after_round` how it went."""
        async with self._rounds:
            self.round_due.clear()
            self._rounds.notify_all()  # The waiters continue when the lock is free.
            self._is_synced = False
            yield
            self._is_synced = True

    @asynccontextmanager
    async def after_round(self) -> AsyncGenerator[None]:
        """Wait for a whole new round, and hold back the next. Raises `ImportSourceError`."""
        async with self._rounds:
            self.round_due.set()
            await self._rounds.wait()
            if not self._is_synced:
                raise ImportSourceError("source_unreachable")
            yield

    async def open_source(self) -> ImportSource:
        """Return the import's source, which the caller closes. Raises `ImportSourceError`."""
        run = self.run
        token = decrypt_bot_token(self.runtime, run)
        if token is None and run.kind == "discord":
            raise ImportSourceError("token_missing")
        spec = SourceSpec(
            kind=run.kind,
            path=run.path,
            address=run.address,
            guild_id=run.source_guild_id,
            token=token or "",
        )
        if run.kind != "discord" and not self.runtime.partitions.coordinating.is_set():
            return await RemoteSource.open(self.runtime, spec)
        return await self.runtime.imports.open_source(spec)

    async def load_cursors(self) -> dict[int, int]:
        """Return the message ID after which each channel resumes.

        Only bot imports reuse cursors from earlier runs, because exports may have gaps.
        """
        metadata, run = self.runtime.metadata, self.run
        cursors: dict[int, int] = {}
        for other in await metadata.list_import_runs():
            if other.id == run.id or (
                other.kind == run.kind == "discord" and other.guild_id == run.guild_id
            ):
                for cursor in await metadata.list_import_cursors(other.id):
                    cursors[cursor.channel_id] = max(
                        cursor.last_id, cursors.get(cursor.channel_id, 0)
                    )
        return cursors

    async def save(
        self,
        entities: Sequence[Entity] = (),
        *,
        done: ImportCounts = ImportCounts(),  # noqa: B008 - it is frozen
        read: int = 0,
        losses: Iterable[ImportLoss] = (),
        repeated: Iterable[ImportLoss] = (),
        **fields: Any,
    ) -> None:
        """Store progress in one transaction with `entities`. `merge_losses` explains `repeated`."""
        async with self._save_lock:
            run = self.with_progress(
                done=done, read=read, losses=losses, repeated=repeated, **fields
            )
            await self.runtime.write([*entities, run])
            self.run = run

    def with_progress(
        self,
        *,
        done: ImportCounts,
        read: int = 0,
        losses: Iterable[ImportLoss] = (),
        repeated: Iterable[ImportLoss] = (),
        **fields: Any,
    ) -> ImportRun:
        """Return the record with progress added. The caller must store it."""
        run, now = self.run, self.runtime.clock.now()
        worked_ms, self._saved_at = int((now - self._saved_at) * 1000), now
        report = run.losses
        if losses := list(losses):
            report = merge_losses(report, losses)
        if repeated := list(repeated):
            report = merge_losses(report, repeated, repeated=True)
        return replace(
            run,
            done=add_counts(run.done, done),
            messages_read=run.messages_read + read,
            losses=report,
            worked_ms=run.worked_ms + (worked_ms if run.phase else 0),
            **fields,
        )
