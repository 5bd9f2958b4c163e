"""Checks a whole message log. A server starts this module as a process, which may crash instead."""

import logging
import sys
from contextlib import closing
from pathlib import Path

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.messages.log import TAIL_ROWS
from hearth.core.ports.errors import StorageOpenError
from hearth.store.messages.pages import PageFile
from hearth.store.messages.scan import LogScan
from hearth.store.messages.swap import DATA_FILE
from hearth.store.messages.tables import LogTables
from hearth.util import child_process
from hearth.util.parent_process import init_child


class Inspection(Struct, frozen=True):
    """A log's problems in sentences, and the keys of its corrupt messages.

    Gaps from an earlier salvage are a problem, but no damage. LMDB can crash on a broken log.
    """

    problems: list[str]
    damaged: list[bytes] = []
    is_damaged: bool = True
    is_broken: bool = False


def inspect_log(folder: Path, map_size_bytes: int, tail_rows: int = TAIL_ROWS) -> Inspection:
    """Check the pages of a log, and if LMDB can safely read them, its rows."""
    with closing(PageFile(folder / DATA_FILE)) as file:
        scan = LogScan(file)
        scan.run()
        is_broken = scan.is_broken and not file.has_other_layout()
    if is_broken:
        return Inspection([f"{folder / DATA_FILE} has damaged pages."], is_broken=True)
    try:
        tables = LogTables(folder, map_size_bytes, read_only=True)
        with tables.env:
            problems = tables.check(tail_rows)
    except (StorageOpenError, lmdb.Error) as error:
        return Inspection([str(error)])
    gaps = [tables.gaps.summarize()] if tables.gaps.needs_repair else []
    return Inspection([*gaps, *problems], sorted(tables.damaged), is_damaged=bool(problems))


async def inspect_open_log(tables: LogTables, tail_rows: int) -> Inspection:
    """Check an open log in a child process. Raises `StorageOpenError` if that is killed."""
    # The transaction keeps the writer from reusing the pages that the child reads.
    with tables.env.begin():
        process = await child_process.start_module(
            __name__, tables.path, tables.map_size_bytes, tail_rows
        )
        try:
            output = await process.communicate()
        finally:
            code = await child_process.stop(process)
    if code:
        raise StorageOpenError(f"The check of the messages exited with code {code}.")
    return msgspec.json.decode(output, type=Inspection)


def main() -> None:
    """Print the result for the server whose process ID is the first argument."""
    init_child()
    logging.disable()  # The server logs the findings.
    folder, map_size, tail_rows = sys.argv[2:]
    result = inspect_log(Path(folder), int(map_size), int(tail_rows))
    sys.stdout.buffer.write(msgspec.json.encode(result))


if __name__ == "__main__":
    main()
