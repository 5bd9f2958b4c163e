"""Restores and rollbacks from the console: their checks, and the order to stop for them.

`restore_process` fetches a backup while the server runs. `going_back` acts once it has stopped.
"""

import asyncio
import os
import shutil
import sys
from asyncio.subprocess import PIPE
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.config import Config
from hearth.config.adjustable import PLACE, fixed_in, value_of, with_stored
from hearth.config.backups import Backups
from hearth.config.sections import Storage
from hearth.core.backup_records import Record
from hearth.core.errors import Refused
from hearth.core.models.maintenance import (
    Finding,
    Prepared,
    RecoveryAsked,
    RecoveryState,
    Task,
    WentBack,
)
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.backups import KEY, MESSAGES, METADATA
from hearth.core.ports.failures import StorageFull, Unusable
from hearth.core.wire import timestamp
from hearth.server import restart
from hearth.server.installation import executable
from hearth.server.stored_settings import LiveSettings
from hearth.server.succession import TRIAL_S, trial_error
from hearth.store import replacing
from hearth.store.carrying import at_rest, entries_in, in_use, returning, shared_key
from hearth.store.free_space import disk_full, free_bytes
from hearth.store.replacing import LAST, STAGE, Order, Returned
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from hearth.store.upgrades.program import Previous, Program
from hearth.store.upgrades.still_backup import bucket_of, needed_bytes
from hearth.store.whole import ORDER
from hearth.world.world import World

WORK = "restore.work"
"""Folder of the data directory for downloads and tests. Each step and each start deletes it."""

PARTIAL = "restore.files"
"""Folder of the data directory with the files of an interrupted fetch, for the next one."""

FETCHED = "fetched"
"""Folder in `WORK` with a restored backup. It becomes the stage once it is verified."""

READY_S = 86_400.0
"""Time for which a fetched backup waits for its confirmation."""

FIND_S = 120.0
"""Time in which a place must list its backups."""

SHOWN_S = 14 * 86_400.0
"""Time for which the console tells of the last restore or rollback."""

MOST_NAMES = 100
"""Maximum deleted accounts that the console names at a time."""

_UNCHANGED = "Nothing was changed."


class Wish(Struct, frozen=True, kw_only=True):
    """The input of the process. `settings` name the place that it reads."""

    step: str
    backup: str
    key: str
    settings: Backups
    place: dict[str, Any]
    """The console's settings for that place, if the server has none and takes this one."""
    staying: dict[str, Any]
    """The console's settings that a restore keeps."""
    storage: Storage
    data: Path
    work: Path


class Answer(Struct):
    """The output of the process."""

    findings: list[Finding] = []
    found: list[Record] | None = None
    prepared: Prepared | None = None


def trouble(text: str, todo: str = "") -> Finding:
    """Return the finding of a step that has failed."""
    return Finding("backups", "trouble", text, todo)


class Recovery:
    """The steps of `start_recovery`, of which one runs at a time."""

    def __init__(self, live: LiveSettings, world: World) -> None:
        self._live, self._world = live, world
        self._data = live.config.server.data.absolute()
        self._prepared: Prepared | None = None
        self._expiry: asyncio.Task[None] | None = None
        self._staying: dict[str, Any] = {}
        """The settings that the prepared data have got from the present ones."""
        self._turn, self._cancelled = asyncio.Lock(), asyncio.Event()
        world.tasks.start(self._begin(), name="recovery")

    async def _begin(self) -> None:
        """Delete what an earlier process has left, and log the order that it has carried out."""
        async with self._turn:
            with suppress(OSError):
                await asyncio.to_thread(replacing.note_abandoned, self._data)
            await self._discard()
            await asyncio.to_thread(shutil.rmtree, self._data / WORK, ignore_errors=True)
        if (last := await asyncio.to_thread(replacing.order_in, self._data / LAST)) is not None:
            with suppress(Refused, StorageFull):
                if last.failure or not await self._world.directory.operator_entry(last.entry.id):
                    await self._world.write([replace(last.entry, refused=bool(last.failure))])

    async def state(self) -> RecoveryState:
        """Return whether a restore is possible, which one waits, and how the last one ended."""
        config, data = self._live.config, self._data

        def read() -> tuple[str | None, list[Path]]:
            return obstacle_of(config), replacing.kept_folders(data)

        obstacle, kept = await asyncio.to_thread(read)
        state = RecoveryState(obstacle=obstacle, prepared=self._prepared, kept=[*map(str, kept)])
        last, back = await self._last()
        if last is not None:
            users = await self._world.directory.users(back.accounts[:MOST_NAMES])
            state.last = WentBack(
                at=timestamp(last.entry.at_ms),
                backup=last.backup,
                version=last.version,
                failure=last.failure,
                returned=sorted(each.username for each in users),
                authors_returned=back.authors,
                log_lost=last.log_lost,
                returned_count=len(back.accounts),
                settings_lost=last.settings_lost,
            )
        return state

    async def _last(self) -> tuple[Order | None, Returned]:
        """Return the last order if it is recent, and all that is back and not deleted again."""
        world, last = self._world, await asyncio.to_thread(replacing.order_in, self._data / LAST)
        if last is None or world.wall_ms() >= last.entry.at_ms + SHOWN_S * 1000:
            return None, Returned()
        lists = [last.earlier] if last.failure else [last.earlier, last.returned]
        ids = {id for each in lists for id in each.accounts}
        back = sorted(ids - await world.directory.deleted_among(ids))
        return last, Returned(back, any(each.authors for each in lists))

    async def run(self, asked: RecoveryAsked, entry: OperatorEntry, task: Task) -> list[Finding]:
        """Do a step. `restore` and `rollback` return only if they fail."""
        try:
            if asked.step == "discard":
                await self._cancel(asked.preparation)
                return []
            async with self._turn:
                match asked.step:
                    case "find" | "test_key" | "prepare":
                        return await self._fetch(asked, task)
                    case "restore":
                        await self._restore(asked, entry)
                    case "rollback":
                        await self._roll_back(asked.version, entry)
                    case "delete_kept":
                        await self._delete_kept()
        except (Unusable, StorageFull, OSError) as error:
            return [trouble(str(error), _UNCHANGED)]
        return []

    async def _cancel(self, preparation: str) -> None:
        """End the running step. Discard the fetched backup if it is named, or if no step runs."""
        if preparation and (self._prepared is None or self._prepared.id != preparation):
            raise Unusable("This backup is discarded already.")
        spared = self._prepared if self._turn.locked() and not preparation else None
        self._cancelled.set()
        async with self._turn:
            self._cancelled.clear()
            if spared is None:
                await self._discard()

    async def _fetch(self, asked: RecoveryAsked, task: Task) -> list[Finding]:
        config = self._live.config
        settings = _place(config, asked.place)
        if asked.step == "prepare":
            await asyncio.to_thread(_require_restorable, config)
        wish = Wish(
            step=asked.step,
            backup=asked.backup,
            key=asked.key,
            settings=settings,
            place=asked.place if config.backups.place is None else {},
            staying=_staying(config),
            storage=config.storage,
            data=self._data,
            work=self._data / WORK,
        )
        answer = await self._answer(wish)
        try:
            if answer.prepared is not None:  # Only now does an earlier fetch give way.
                await self._discard()
                await asyncio.to_thread(os.rename, wish.work / FETCHED, self._data / STAGE)
        finally:
            await asyncio.to_thread(shutil.rmtree, wish.work, ignore_errors=True)
        task.value = answer.found
        if (prepared := answer.prepared) is not None:
            back = await asyncio.to_thread(_returning_from_stage, self._data)
            prepared.authors_return = back.authors
            self._prepared, self._staying = prepared, wish.staying
        if asked.step == "prepare" and self._expiry is None:
            self._expiry = self._world.tasks.start(self._expire(), name="restore-expiry")
        return answer.findings

    async def _answer(self, wish: Wish) -> Answer:
        """Return the answer of the process, unless it is cancelled or lists for too long."""
        start, limit = self._world.tasks.start, FIND_S if wish.step == "find" else None
        asking = start(_ask(wish), name="restore-process")
        both = asking, start(self._cancelled.wait(), name="restore-cancelling")
        try:
            await asyncio.wait(both, timeout=limit, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for each in both:
                each.cancel()
        await asyncio.wait(both)  # The process has ended before its folders are deleted.
        if not asking.cancelled():
            return asking.result()
        if self._cancelled.is_set():
            return Answer([trouble("An operator has cancelled this.", _UNCHANGED)])
        return Answer([trouble("The place does not answer.", "Check its address, and try again.")])

    async def _expire(self) -> None:
        await asyncio.sleep(READY_S)
        async with self._turn:
            self._expiry = None
            await self._discard()

    async def _discard(self) -> None:
        if self._expiry is not None:
            self._expiry.cancel()
        self._prepared = self._expiry = None
        await asyncio.to_thread(replacing.drop, self._data)
        await asyncio.to_thread(shutil.rmtree, self._data / PARTIAL, ignore_errors=True)

    async def _restore(self, asked: RecoveryAsked, entry: OperatorEntry) -> None:
        data, config, ready = self._data, self._live.config, self._prepared
        if ready is None or (ready.backup, ready.id) != (asked.backup, asked.preparation):
            raise Unusable("This backup is not ready. Fetch it again.")
        if _staying(config) != self._staying:
            raise Unusable("The settings of backups or certificates have changed. Fetch it again.")
        await asyncio.to_thread(_require_restorable, config)
        kept = await asyncio.to_thread(replacing.free_name, data, entry.at_ms / 1000)
        returned = await asyncio.to_thread(_returning_from_stage, data)
        order = Order(entry=entry, backup=ready.backup, kept=kept, new_place=ready.new_place)
        await self._stop_for(replace(order, returned=returned))

    async def _roll_back(self, version: str, entry: OperatorEntry) -> None:
        config = self._live.config
        program, previous = await asyncio.to_thread(way_back, config)
        with_data = not known_schema() <= previous.schema
        upgrade = await asyncio.to_thread(snapshot.last_upgrade, self._data) if with_data else None
        if version != (upgrade or previous).version:  # As the page of updates names it.
            raise Unusable("The earlier version is another one now. Confirm it again.")
        order = Order(entry=entry, version=previous.version)
        if with_data:
            await asyncio.to_thread(_require_room, config)
            returned = await asyncio.to_thread(_returning_from_snapshot, self._data)
            order = replace(order, with_data=True, returned=returned)
        await self._stop_for(order, program.kept)

    async def _delete_kept(self) -> None:
        """Delete the replaced data. `hearth rollback` leaves newer operator entries only there."""
        directory = self._world.directory
        for path in await asyncio.to_thread(replacing.rolled_back, self._data):
            entries = await asyncio.to_thread(entries_in, at_rest(path)) or []
            if lacking := [each for each in entries if not await directory.operator_entry(each.id)]:
                await self._world.write(lacking)
        await asyncio.to_thread(_delete_kept, self._data)

    async def _stop_for(self, order: Order, program: Path | None = None) -> None:
        """Stop all workers for an order, if `program` can start afterwards. Raises `Unusable`."""
        error = await asyncio.to_thread(trial_error, os.environ, lambda: False, program)
        if error is not None:
            raise Unusable(f"The server could not start again, so it keeps running. {error}")
        upgrade = self._world.console_tasks.get("upgrade")
        if upgrade is not None and upgrade.ended_at is None:
            raise Unusable("A new version is being installed. Wait for it.")
        order = replace(order, earlier=(await self._last())[1])
        await asyncio.to_thread(replacing.save, self._data / STAGE / ORDER, order)
        os.kill(os.getpid(), restart.GO_BACK)
        await asyncio.sleep(5 * TRIAL_S)
        raise Unusable("The server has not stopped. Its log says why.")


async def _ask(wish: Wish) -> Answer:
    """Return the answer of a new process. Secrets travel in a pipe, which others cannot read."""
    words = [sys.executable, "-m", "hearth.server.restore_process", str(os.getpid())]
    process = await asyncio.create_subprocess_exec(*words, stdin=PIPE, stdout=PIPE)
    try:
        said, _ = await process.communicate(msgspec.json.encode(wish, enc_hook=str))
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()
    if process.returncode:
        text = f"The process ended with status {process.returncode}. {_UNCHANGED}"
        return Answer([trouble(text, "Memory may be short, or the log says why.")])
    return msgspec.json.decode(said, type=Answer)


def _returning_from_stage(data: Path) -> Returned:
    """Return the accounts to name afterwards if damage keeps the swap from deleting them."""
    older, key = in_use(data / STAGE / METADATA), shared_key(data, data / STAGE)
    accounts, authors = returning(in_use(data / METADATA), older, key)
    return Returned(accounts, authors and key is None)


def _returning_from_snapshot(data: Path) -> Returned:
    older, key = at_rest(data / snapshot.SNAPSHOT / METADATA), (data / KEY).read_bytes()
    return Returned(*returning(in_use(data / METADATA), older, key))


def _staying(config: Config) -> dict[str, Any]:
    """Return the console's settings for the certificate, and for backups if they have a place."""
    sections = ("tls.",) if config.backups.place is None else ("tls.", "backups.")
    return {k: value_of(config, k) for k in config.source.stored if k.startswith(sections)}


def _place(config: Config, given: dict[str, Any]) -> Backups:
    """Return the place that an operator has typed, or else the server's own. Raises `Unusable`."""
    if not given:
        if config.backups.place is None:
            raise Unusable("Backups have no place. Enter the place that has them.")
        return config.backups
    if "backups.place" in fixed_in(config):
        raise Unusable("The settings file or the environment decides the place of backups.")
    if not given.keys() <= set(PLACE) - {"backups.public_keys"} or not given.get("backups.place"):
        raise Unusable("Enter the address of the place, and its access.")
    # No secret of the present place goes to another one. Reading needs no public key.
    typed, faults = with_stored(replace(config, backups=Backups(public_keys=("",))), given)
    if faults:
        raise Unusable(" ".join(f"{name}: {text}" for name, text in faults.items()))
    return replace(typed.backups, public_keys=())


def _on_servers(config: Config) -> bool:
    storage = config.storage
    named = storage.metadata or storage.messages or storage.counters or storage.files != "disk"
    return bool(named or bucket_of(config.server.data))


def obstacle_of(config: Config) -> str | None:
    """Return why the console cannot restore a backup on this server."""
    if config.cluster.address is not None:
        return "The console cannot restore a cluster."
    if _on_servers(config):
        return "The console cannot restore a server that has data on storage servers."
    if (path := replacing.unmovable(config.server.data)) is not None:
        return f"The console cannot replace {path}, because it is a link or a mount."
    return None


def _require_restorable(config: Config) -> None:
    if (obstacle := obstacle_of(config)) is not None:
        raise Unusable(obstacle)


def way_back(config: Config) -> tuple[Program, Previous]:
    """Return this program, and the one that the console can return to. Raises `Unusable`."""
    path = executable()
    if config.cluster.address is not None:
        raise Unusable("The console cannot roll a cluster back.")
    if path is None or not os.access(path.resolve().parent, os.W_OK):
        raise Unusable("This server cannot replace its own program.")
    if (previous := Program(path).previous()) is None:
        raise Unusable("The earlier program is not there.")
    if not known_schema() <= previous.schema:
        upgrade = snapshot.last_upgrade(config.server.data)
        if upgrade is None or upgrade.after != known_schema() or upgrade.before - previous.schema:
            raise Unusable("There is no snapshot that the earlier program can open.")
        if _on_servers(config):
            raise Unusable("The console cannot roll back data on storage servers.")
    return Program(path), previous


def _require_room(config: Config) -> None:
    """Raise `StorageFull` unless a rollback can copy both the snapshot and the present stores."""
    data = config.server.data
    needed = needed_bytes(StoredMetadata(data, None)) + config.storage.reserve_bytes
    needed += sum((data / snapshot.SNAPSHOT / name).stat().st_size for name in (MESSAGES, METADATA))
    if free_bytes(data) < needed:
        raise disk_full(data, needed)


def _delete_kept(data: Path) -> None:
    for each in replacing.kept_folders(data):
        snapshot.discard(data, str(each.relative_to(data)))
    snapshot.tidy(data)
