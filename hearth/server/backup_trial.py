"""The test restore: fetches a backup into a scratch folder, opens it as a server, and checks it."""

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from msgspec import Struct

from hearth.config import Config, Server, Storage
from hearth.config.sections import Updates
from hearth.core.ports.backups import Counts
from hearth.core.ports.failures import Unusable
from hearth.server.stores import opened
from hearth.store.copying import Copier, folders
from hearth.store.restore import settle
from hearth.store.vault.failures import Damaged, VaultFailed
from hearth.store.vault.fetching import fetch_files, fetch_stores
from hearth.store.vault.vault import Vault
from hearth.world.upkeep import check
from hearth.world.world import World


class Trial(Struct):
    """The contents of the restored backup, if it could be opened, and a sentence for each fault.

    `damaged_files` has the hashes of those that are damaged or missing at the place.
    `damaged_messages` counts the faults about messages that the backup has copied with damage.
    """

    counts: Counts | None = None
    faults: list[str] = []
    damaged_files: list[str] = []
    damaged_messages: int = 0
    lost_files: int = 0
    """Files that the server had lost before it made the backup."""


async def try_restore(
    vault: Vault,
    name: str,
    scratch: Path,
    storage: Storage,
    keys: Sequence[str],
    file_keys: Callable[[str], Sequence[str]],
    adapt: Callable[[World], Awaitable[None]] | None = None,
) -> Trial:
    """Restore a backup into the new folder `scratch`, check it, and delete the folder.

    `keys` open the archive, and `file_keys` returns those for a file's hash. Each file is fetched,
    decrypted and compared, but not kept, so the disk needs no room for all of them. Raises one of
    `FAILURES` if the test cannot be finished.

    With `adapt`, the folder and its files stay, and `adapt` gets the checked data.
    """
    trial, keep = Trial(), adapt is not None
    folders(scratch)
    copier = Copier(scratch, reserve_bytes=storage.reserve_bytes)
    # No database, keyspace or bucket of the real server is named here.
    own = Storage(map_size_bytes=storage.map_size_bytes, reserve_bytes=storage.reserve_bytes)
    try:
        manifest = await fetch_stores(vault, name, scratch, keys, copier)
        trial.counts, trial.lost_files = manifest.counts, len(manifest.lost)
        sound, damaged = await fetch_files(vault, scratch, manifest, file_keys, copier, keep=keep)
        trial.damaged_files = damaged
        trial.faults += [f"File {each} is damaged or missing at the place." for each in damaged]
        await asyncio.to_thread(settle, scratch, manifest, None, None, own.map_size_bytes)
        config = Config(server=Server(data=scratch), storage=own, updates=Updates(snapshot=False))
        async with opened(config) as world:
            trial.faults += await check(world, files=False)
            known = set(map(_fault_of, manifest.damaged_messages))
            trial.damaged_messages = sum(each.partition(":")[0] in known for each in trial.faults)
            trial.faults += await _forgotten(world, sound.union(damaged, manifest.lost))
            if adapt is not None:
                await adapt(world)
    except Damaged as error:
        trial.faults.append(error.trouble.text)
    except VaultFailed:
        raise
    except Unusable as error:
        trial.faults.append(str(error))
    finally:
        if not keep:
            await asyncio.to_thread(shutil.rmtree, scratch, ignore_errors=True)
    return trial


def _fault_of(message: str) -> str:
    """Return the check's sentence, up to its colon, for a damaged message of a manifest."""
    channel, _, id = message.partition("/")
    if not id:
        return f"The key {message} belongs to no message."
    return f"Message {id} of channel {channel} cannot be read"


async def _forgotten(world: World, listed: set[str]) -> list[str]:
    """Name the files that the restored data refers to, and that the backup does not know."""
    forgotten: list[str] = []
    after = b""
    while held := await world.directory.held_blobs(after, 500):
        after = held[-1]
        forgotten += [hash for hash in map(bytes.hex, held) if hash not in listed]
    return [f"File {each} is not in the backup, and something refers to it." for each in forgotten]
