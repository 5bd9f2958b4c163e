"""Puts a salvaged log in place of a damaged one. A kill at any point leaves one of the two.

A running server starts this module as a process, because it takes a core for many seconds.
"""

import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import lmdb
import msgspec

from hearth.core.ports.errors import StorageFullError, StorageOpenError
from hearth.store.filesystem import make_private_dirs
from hearth.store.free_space import translate_lmdb_error
from hearth.store.messages import rewrite, swap
from hearth.store.messages.pages import PageFile
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.salvage.rebuild import SalvageOptions, SalvageResult, rebuild_log
from hearth.store.repair.originals import keep_copy
from hearth.util.parent_process import init_child

_DELETIONS_FILE = "deletions"


def stage_salvage(
    folder: Path, options: SalvageOptions, progress: Callable[[float], None] = lambda share: None
) -> SalvageResult:
    """Rebuild a log in its staging directory. Raises `StorageOpenError`, `StorageFullError`."""
    folder.mkdir(mode=0o700, exist_ok=True)
    stage = swap.create_stage(folder)
    try:
        with closing(PageFile(folder / swap.DATA_FILE)) as file:
            if file.has_other_layout():
                raise StorageOpenError(f"{folder} has an unknown LMDB format. Restore a backup.")
            needed_bytes = file.page_count * file.page_size
        rewrite.require_space((folder / swap.DATA_FILE).resolve().parent, needed_bytes)
        return rebuild_log(folder, stage, options, progress)
    except BaseException as error:
        swap.remove_stage(folder)
        if isinstance(error, lmdb.Error):
            reason = translate_lmdb_error(error, folder, options.map_size_bytes)
            raise StorageOpenError(f"The message log cannot be rebuilt: {reason}") from error
        raise


def keep_original(folder: Path, originals: Path) -> None:
    """Keep the damaged file, which a swap is about to replace."""
    keep_copy((folder / swap.DATA_FILE).resolve(), originals / folder.name / swap.DATA_FILE)


def install_salvage(folder: Path) -> None:
    """Replace a log that no writer has open with the staged one."""
    (folder / swap.LOCK_FILE).touch(0o600)
    swap.swap(folder)
    swap.flush_swap(folder)
    swap.remove_stage(folder)


def write_deletions(originals: Path, deletions: Deletions) -> None:
    """Leave the input of `main` that is too large for an argument."""
    make_private_dirs(originals)
    (originals / _DELETIONS_FILE).write_bytes(msgspec.msgpack.encode(deletions))


def main() -> None:
    """Stage a salvage for the server whose process ID is the first argument."""
    init_child(lambda: None)  # New messages wait for this process.
    folder, originals, map_size, min_row = sys.argv[2:]
    try:
        path = Path(originals, _DELETIONS_FILE)
        deletions = msgspec.msgpack.decode(path.read_bytes(), type=Deletions)
        path.unlink()
        stage_salvage(
            Path(folder), SalvageOptions(int(map_size), int(min_row), deletions=deletions)
        )
        keep_original(Path(folder), Path(originals))
    except (StorageOpenError, StorageFullError, OSError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
