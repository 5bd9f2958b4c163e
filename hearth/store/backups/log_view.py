"""Examines the transaction that a backup is about to copy, because LMDB aborts on a bad page.

A large log is read by a child process, which leaves the server its interpreter lock.
"""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import msgspec

from hearth.core.backups.manifest import BackupError
from hearth.store.filesystem import read_surviving_chunks
from hearth.store.messages.pages import META_PAGES, Meta, PageFile
from hearth.store.messages.scan import LogScan
from hearth.util import child_process
from hearth.util.parent_process import init_child

MAX_INLINE_PAGES = 1_000
"""Reading this many costs less than starting a process."""


class LogView:
    """The newest transaction of a paused log. A read transaction must keep its pages in place."""

    def __init__(self, path: Path) -> None:
        self._path = path
        with closing(PageFile(path)) as file:
            self._metas = file.metas
            self._is_small = file.page_count <= MAX_INLINE_PAGES
            self._head = b"".join(read_surviving_chunks(path, 0, META_PAGES * file.page_size))

    def is_sound(self, check_canceled: Callable[[], None]) -> bool:
        """Return whether LMDB can read every page. Raises `BackupError`."""
        if self._is_small:
            return _is_sound(self._path, self._metas)

        def must_stop() -> bool:
            check_canceled()
            return False

        metas = msgspec.json.encode(self._metas).decode()
        command = [sys.executable, "-m", __name__, str(os.getpid()), self._path, metas]
        output, failure = child_process.run(command, must_stop=must_stop)
        if failure is not None:
            raise BackupError(f"The message log cannot be checked. {failure}")
        return output == "sound"

    def iter_raw_chunks(self) -> Iterator[bytes]:
        """Yield the file with its damage, for a repair to work on."""
        yield self._head
        yield from read_surviving_chunks(self._path, len(self._head))


def _is_sound(path: Path, metas: list[Meta]) -> bool:
    with closing(PageFile(path)) as file:
        file.metas = metas
        scan = LogScan(file)
        scan.run()
        return not scan.is_broken


def main() -> None:
    """Print the verdict on a file. The arguments are the server's PID, the path and the metas."""
    init_child()
    metas = msgspec.json.decode(sys.argv[3], type=list[Meta])
    sys.stdout.write("sound" if _is_sound(Path(sys.argv[2]), metas) else "broken")


if __name__ == "__main__":
    main()
