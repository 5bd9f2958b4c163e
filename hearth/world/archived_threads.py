"""Archived threads stay in SQL. A snapshot has one only while calls use it."""

import asyncio
from collections.abc import Callable, Iterable, Sequence

from msgspec.structs import replace

from hearth.core.commits import Noun
from hearth.core.models.guilds import Snapshot
from hearth.core.ports.clock import Clock
from hearth.core.ports.directory import Directory
from hearth.core.threads import rows_of
from hearth.edge.tasks import Tasks
from hearth.world.home import Home

UNUSED_S = 300.0
"""Seconds after which an unused archived thread leaves its snapshot."""

MANY, CROWDED_S = 500, 30.0
"""Archived threads in a snapshot from which on unused ones leave sooner, and these seconds."""

Publish = Callable[[Home, Sequence[Noun], Sequence[Noun]], None]


class ArchivedThreads:
    """Reads archived threads, and keeps those in use in the snapshots of every process."""

    def __init__(self, directory: Directory, tasks: Tasks, clock: Clock, publish: Publish) -> None:
        self._directory = directory
        self._tasks = tasks
        self._clock = clock
        self._publish = publish
        self._loading: dict[int, asyncio.Task[Exception | None]] = {}
        self._used: dict[int, float] = {}
        """The time of the last call, by thread."""

    async def including(self, snapshot: Snapshot, channel_ids: Iterable[int]) -> Snapshot:
        """Return a snapshot that also has the archived threads among these IDs.

        The result is for one read: its home does not change, and no commit reaches it.
        """
        missing = {each for each in channel_ids if snapshot.channel(each) is None}
        if not missing or snapshot.guild is None:
            return snapshot
        return snapshot.with_threads(await self._directory.threads(snapshot.guild.id, missing))

    async def load(self, home: Home, channel_id: int) -> None:
        """Put an archived thread into the snapshot of its home, which this process owns.

        Other IDs change nothing. Only a thread in the snapshot can change, so this needs no lock.
        """
        snapshot = home.snapshot
        if snapshot is None or snapshot.guild is None:
            return
        if channel_id in snapshot.threads or channel_id in snapshot.channels:
            return
        self._used[channel_id] = self._clock.now()
        if channel_id in snapshot.archived:
            return
        loading = self._loading.get(channel_id)
        if loading is None:
            loading = self._tasks.start(self._load(home, channel_id), name=f"thread-{channel_id}")
            self._loading[channel_id] = loading
        if (error := await asyncio.shield(loading)) is not None:
            raise error

    async def _load(self, home: Home, thread_id: int) -> Exception | None:
        try:
            found = await self._directory.threads(home.key, [thread_id])
        except Exception as error:  # noqa: BLE001 - each caller raises it
            return error
        finally:
            del self._loading[thread_id]
        snapshot = home.snapshot
        if not found or snapshot is None or snapshot.thread(thread_id) is not None:
            return None
        # The channel or some members may have left the guild during the read.
        (thread,) = found
        if thread.channel.archived and thread.channel.parent_id in snapshot.channels:
            members = {i: each for i, each in thread.members.items() if i in snapshot.members}
            if len(snapshot.archived) >= MANY:
                self._unload(home, CROWDED_S)
            self._publish(home, rows_of([replace(thread, members=members)]), ())
        return None

    def unload(self, homes: Iterable[Home]) -> None:
        """Remove the archived threads that no call has used for a while from these homes."""
        kept = [thread_id for home in homes for thread_id in self._unload(home, UNUSED_S)]
        self._used = {thread_id: self._used[thread_id] for thread_id in kept}

    def _unload(self, home: Home, unused_s: float) -> list[int]:
        """Remove a home's archived threads that were unused for a time; return the others."""
        archived = {} if home.snapshot is None else home.snapshot.archived
        now = self._clock.now()
        unused = {id for id in archived if now - self._used.setdefault(id, now) >= unused_s}
        if unused:
            self._publish(home, (), [archived[id].channel for id in unused])
        return [id for id in archived if id not in unused]
