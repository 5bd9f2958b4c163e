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
from hearth.core.models.accounts import DELETED
from hearth.core.models.maintenance import (
    Finding,
    Prepared,
    RecoveryAsked,
    RecoveryState,
    Task,
    WentBack,
)
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.backups import MESSAGES, METADATA
from hearth.core.ports.failures import StorageFull, Unusable
from hearth.core.wire import timestamp
from hearth.server import restart
from hearth.server.installation import executable
from hearth.server.stored_settings import LiveSettings
from hearth.server.succession import TRIAL_S, trial_error
from hearth.store import replacing
from hearth.store.free_space import disk_full, free_bytes
from hearth.store.replacing import LAST, STAGE, Order
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from hearth.store.upgrades.program import Previous, Program
from hearth.store.upgrades.still_backup import bucket_of, needed_bytes
from hearth.store.whole import ORDER
from hearth.world.world import World

WORK = "restore.work"
"""Folder of the data directory for downloads and tests. Each step and each start deletes it."""

READY_S = 86_400.0
"""Time for which a fetched backup waits for its confirmation."""

SHOWN_S = 14 * 86_400.0
"""Time for which the console tells of the last restore or rollback."""

MOST_NAMES = 100
"""Maximum deleted accounts that are named after a restore."""

_UNCHANGED = "Nothing was changed."


class Wish(Struct, frozen=True, kw_only=True):
    """The input of the process. `place` has the console's settings for the place in `settings`."""

    step: str
    backup: str
    key: str
    settings: Backups
    place: dict[str, Any]
    tls: dict[str, Any]
    """The console's settings for the certificate, which a restore keeps."""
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
        self._turn = asyncio.Lock()
        world.tasks.start(self._begin(), name="recovery")

    async def _begin(self) -> None:
        """Delete what an earlier process has left, and log the order that it has carried out."""
        async with self._turn:
            await self._discard()
            await asyncio.to_thread(shutil.rmtree, self._data / WORK, ignore_errors=True)
        if (last := await asyncio.to_thread(replacing.order_in, self._data / LAST)) is not None:
            with suppress(Refused, StorageFull):
                if last.failure or not await self._world.directory.operator_entry(last.entry.id):
                    await self._world.write([replace(last.entry, refused=bool(last.failure))])

    async def state(self) -> RecoveryState:
        """Return whether a restore is possible, which one waits, and how the last one ended."""
        config, data, world = self._live.config, self._data, self._world

        def read() -> tuple[str | None, list[Path], Order | None]:
            return _obstacle(config), replacing.kept_folders(data), replacing.order_in(data / LAST)

        obstacle, kept, last = await asyncio.to_thread(read)
        state = RecoveryState(obstacle=obstacle, prepared=self._prepared, kept=[*map(str, kept)])
        if last is not None and world.wall_ms() < last.entry.at_ms + SHOWN_S * 1000:
            back: list[int] = []
            for id in () if last.failure else last.returned:
                account = await world.directory.account(id)
                back += [id] if account is None or account.disabled != DELETED else []
            state.last = WentBack(
                at=timestamp(last.entry.at_ms),
                backup=last.backup,
                version=last.version,
                failure=last.failure,
                returned=sorted(each.username for each in await world.directory.users(back)),
            )
        return state

    async def run(self, asked: RecoveryAsked, entry: OperatorEntry, task: Task) -> list[Finding]:
        """Do a step. `restore` and `rollback` return only if they fail."""
        async with self._turn:
            try:
                match asked.step:
                    case "find" | "test_key" | "prepare":
                        return await self._fetch(asked, task)
                    case "restore":
                        await self._restore(asked.backup, entry)
                    case "rollback":
                        await self._roll_back(entry)
                    case "discard":
                        await self._discard()
                    case "delete_kept":
                        await asyncio.to_thread(_delete_kept, self._data)
            except (Unusable, StorageFull, OSError) as error:
                return [trouble(str(error), _UNCHANGED)]
            return []

    async def _fetch(self, asked: RecoveryAsked, task: Task) -> list[Finding]:
        config = self._live.config
        settings, place = _place(config, asked.place)
        if asked.step == "prepare":
            await asyncio.to_thread(_require_restorable, config)
            await self._discard()
        wish = Wish(
            step=asked.step,
            backup=asked.backup,
            key=asked.key,
            settings=settings,
            place=place,
            tls={k: value_of(config, k) for k in config.source.stored if k.startswith("tls.")},
            storage=config.storage,
            data=self._data,
            work=self._data / WORK,
        )
        answer = await _ask(wish)
        await asyncio.to_thread(shutil.rmtree, wish.work, ignore_errors=True)
        task.value = answer.found
        if (prepared := answer.prepared) is not None:
            prepared.returning = len(await asyncio.to_thread(replacing.returning, self._data))
            self._prepared = prepared
            self._expiry = self._world.tasks.start(self._expire(), name="restore-expiry")
        elif asked.step == "prepare":
            await self._discard()
        return answer.findings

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

    async def _restore(self, backup: str, entry: OperatorEntry) -> None:
        data = self._data
        if self._prepared is None or self._prepared.backup != backup:
            raise Unusable("This backup is not ready. Fetch it again.")
        await asyncio.to_thread(_require_restorable, self._live.config)
        returned = (await asyncio.to_thread(replacing.returning, data))[:MOST_NAMES]
        kept = await asyncio.to_thread(replacing.free_name, data, entry.at_ms / 1000)
        await self._stop_for(Order(entry=entry, backup=backup, kept=kept, returned=returned))

    async def _roll_back(self, entry: OperatorEntry) -> None:
        config = self._live.config
        program, previous = await asyncio.to_thread(way_back, config)
        if not known_schema() <= previous.schema:
            await asyncio.to_thread(_require_room, config)
        await self._stop_for(Order(entry=entry, version=previous.version), program.kept)

    async def _stop_for(self, order: Order, program: Path | None = None) -> None:
        """Stop all workers for an order, if `program` can start afterwards. Raises `Unusable`."""
        error = await asyncio.to_thread(trial_error, os.environ, lambda: False, program)
        if error is not None:
            raise Unusable(f"The server could not start again, so it keeps running. {error}")
        upgrade = self._world.console_tasks.get("upgrade")
        if upgrade is not None and upgrade.ended_at is None:
            raise Unusable("A new version is being installed. Wait for it.")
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


def _place(config: Config, given: dict[str, Any]) -> tuple[Backups, dict[str, Any]]:
    """Return the place that an operator has typed, or else the server's own. Raises `Unusable`.

    The second value has its settings, as the console would store them.
    """
    if not given:
        if config.backups.place is None:
            raise Unusable("Backups have no place. Enter the place that has them.")
        stored = config.source.stored.intersection(PLACE)
        return config.backups, {name: value_of(config, name) for name in stored}
    if "backups.place" in fixed_in(config):
        raise Unusable("The settings file or the environment decides the place of backups.")
    if not given.keys() <= set(PLACE) - {"backups.public_keys"} or not given.get("backups.place"):
        raise Unusable("Enter the address of the place, and its access.")
    # No secret of the present place goes to another one. Reading needs no public key.
    typed, faults = with_stored(replace(config, backups=Backups(public_keys=("",))), given)
    if faults:
        raise Unusable(" ".join(f"{name}: {text}" for name, text in faults.items()))
    return replace(typed.backups, public_keys=()), given


def _on_servers(config: Config) -> bool:
    storage = config.storage
    named = storage.metadata or storage.messages or storage.counters or storage.files != "disk"
    return bool(named or bucket_of(config.server.data))


def _obstacle(config: Config) -> str | None:
    """Return why the console cannot restore a backup on this server."""
    if config.cluster.address is not None:
        return "The console cannot restore a cluster."
    if _on_servers(config):
        return "The console cannot restore a server that has data on storage servers."
    if (path := replacing.unmovable(config.server.data)) is not None:
        return f"The console cannot replace {path}, because it is a link or a mount."
    return None


def _require_restorable(config: Config) -> None:
    if (obstacle := _obstacle(config)) is not None:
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
