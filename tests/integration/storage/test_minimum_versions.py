"""`hearth serve` rejects storage servers that are too old.

The servers are real. A relay replaces the version in their answers by an older one.
"""

import asyncio
import re
from contextlib import suppress
from pathlib import Path

from tests.support.cli import hearth
from tests.support.services import cassandra, postgres, valkey


async def refusal(data: Path, setting: str, address: str, port: int, new: bytes, old: bytes) -> str:
    """Return the error of a start. `old` replaces the pattern `new`, and has the same length."""

    async def pour(source: asyncio.StreamReader, drain: asyncio.StreamWriter, back: bool) -> None:
        with suppress(OSError):
            while piece := await source.read(1 << 16):
                drain.write(re.sub(new, old, piece) if back else piece)
        drain.close()

    async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(pour(reader, far_writer, False), pour(far_reader, writer, True))

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        group.create_task(carry(reader, writer))

    async with (
        asyncio.TaskGroup() as group,
        await asyncio.start_server(accept, "127.0.0.1", 0) as relay,
    ):
        near = address.replace(f":{port}", f":{relay.sockets[0].getsockname()[1]}")
        args = "serve", "--data", data, "--listen", "127.0.0.1:0"
        done = await asyncio.to_thread(hearth, *args, **{f"HEARTH_STORAGE_{setting}": near})
    assert (done.returncode, done.stdout) == (1, ""), done
    assert "Traceback" not in done.stderr
    return done.stderr


async def test_an_old_postgresql_stops_the_start(tmp_path: Path) -> None:
    server = postgres.server()
    number = rb"(?<=\0\0\0\x06)\d\d00\d\d"  # A column of six bytes with `server_version_num`.
    error = await refusal(tmp_path, "METADATA", server.create(), server.port, number, b"140013")
    assert "but Hearth needs 15 or later" in error
    assert "change storage.metadata" in error


async def test_an_old_cassandra_stops_the_start(tmp_path: Path) -> None:
    address, version = cassandra.reset_keyspace(), rb"(?<=\0\0\0\x05)5\.\d\.\d"
    error = await refusal(tmp_path, "MESSAGES", address, cassandra.port(), version, b"4.1.9")
    assert "is version 4.1.9, but Hearth needs 5.0" in error
    assert "change storage.messages" in error


async def test_an_old_redis_stops_the_start(tmp_path: Path) -> None:
    with valkey.Valkey(tmp_path) as server:
        address, major = valkey.address(server.port), rb"(?<=redis_version:)\d"
        error = await refusal(tmp_path / "data", "COUNTERS", address, server.port, major, b"6")
    assert "Redis 7 or later in storage.counters" in error
