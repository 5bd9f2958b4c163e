"""Input of any kind far beyond its limit is refused in little time, under a cap on memory.

Exact limits are in tests/actions/sweeps, overfilled fields in tests/unit/rest, and zip bombs in
tests/unit/imports.
"""

import asyncio
import json
import os
import re
import resource
import struct
import zlib
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain, repeat
from pathlib import Path

from tests.support.harness import WAIT_TIMEOUT_S, Server
from tests.support.samples.images import animation, data_uri, still

MIB = 1 << 20
HUGE_MIBS = 1024
SPARE_MEMORY_BYTES = 256 * MIB
MAX_CPU_S = 1.0
"""For each input, until the server has closed its connection."""

JSON = "Content-Type: application/json\r\n"
FORM = "Content-Type: application/x-www-form-urlencoded\r\n"
MULTIPART = "Content-Type: multipart/form-data; boundary=b\r\n"
UPGRADE = (
    b"GET /gateway?v=10 HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n"
)
DECODE_ERROR = b"\x88[\x02-\x7d]" + (4002).to_bytes(2)


def endless(start: bytes, part: bytes) -> Iterator[bytes]:
    return chain([start], repeat(part * (MIB // len(part)), HUGE_MIBS))


def bomb(start: bytes, part: bytes) -> bytes:
    """Return a gzip file of about 1 MB that has all of `endless`."""
    compressor = zlib.compressobj(wbits=31)
    head, block = (
        compressor.compress(data) + compressor.flush(zlib.Z_FULL_FLUSH)
        for data in (start, part * MIB)
    )
    return head + block * HUGE_MIBS


def part_head(disposition: str) -> bytes:
    return f"--b\r\nContent-Disposition: form-data; {disposition}\r\n\r\n".encode()


def wide_png() -> bytes:
    png = still("png")
    header = b"IHDR" + struct.pack(">2I", 60_000, 60_000) + png[24:29]
    return png[:12] + header + zlib.crc32(header).to_bytes(4) + png[33:]


def list_inputs(token: str, channel: int) -> dict[str, tuple[Iterable[bytes], bytes]]:
    """Return what to send, and a pattern for the refusal."""
    messages = f"POST /api/v10/channels/{channel}/messages"

    def head(headers: str, route: str = messages) -> bytes:
        return f"{route} HTTP/1.1\r\nHost: x\r\nAuthorization: {token}\r\n{headers}".encode()

    def whole(headers: str, body: bytes, route: str = messages) -> list[bytes]:
        return [head(f"{headers}Content-Length: {len(body)}\r\n\r\n", route), body]

    def chunked(headers: str, chunks: Iterable[bytes]) -> Iterator[bytes]:
        framed = (b"%x\r\n%b\r\n" % (len(chunk), chunk) for chunk in chunks)
        return chain([head(f"{headers}Transfer-Encoding: chunked\r\n\r\n")], framed)

    def avatar(image: bytes) -> list[bytes]:
        body = json.dumps({"avatar": data_uri(image)}).encode()
        return whole(JSON, body, "PATCH /api/v10/users/@me")

    gzip, text = "Content-Encoding: gzip\r\n", b'{"content":"'
    field, file = part_head('name="content"'), part_head('name="files[0]"; filename="a"')
    announced = head(f"{JSON}Content-Length: {HUGE_MIBS * MIB}\r\n\r\n")
    gif = animation("gif")
    invalid, too_large, mask = rb"^HTTP/1.[01] 400", rb"^HTTP/1.1 413", bytes(4)
    fragment = b"\x00\xfd" + mask + b" " * 125
    return {
        "a path": (endless(b"GET /", b"a"), invalid),
        "a header": (endless(head("X-A: "), b"a"), invalid),
        "headers": (endless(head(""), b"X-A: a\r\n"), invalid),
        "announced JSON": (endless(announced, b" "), too_large),
        "chunked JSON": (chunked(JSON, endless(text, b"a")), too_large),
        "compressed JSON": (whole(JSON + gzip, bomb(text, b"a")), too_large),
        "a compressed body that nobody reads": (
            whole(gzip, bomb(text, b"a"), "POST /nothing"),
            rb"^HTTP/1.1 404",
        ),
        "nested arrays": (whole(JSON, b"[" * MIB), invalid),
        "nested objects": (whole(JSON, b'{"embeds":' * 70_000), invalid),
        "a number": (whole(JSON, b'{"flags":%b}' % (b"9" * (MIB - 10))), invalid),
        "a form": (chunked(FORM, endless(b"content=", b"%41")), too_large),
        "a multipart preamble": (chunked(MULTIPART, endless(b"a", b"a\r\n")), invalid),
        "a multipart field": (chunked(MULTIPART, endless(field, b"a")), too_large),
        "multipart fields": (chunked(MULTIPART, endless(field, b"\r\n" + field)), invalid),
        "a file": (chunked(MULTIPART, endless(file, b"a")), invalid),
        "a compressed file": (whole(MULTIPART + gzip, bomb(file, b"a")), invalid),
        "a PNG's pixels": (avatar(wide_png()), invalid),
        "a GIF's pixels": (avatar(gif[:6] + b"\xff" * 4 + gif[10:]), invalid),
        "a frame": (endless(UPGRADE + b"\x81\xff" + (1 << 40).to_bytes(8), b" "), DECODE_ERROR),
        "fragments": (endless(UPGRADE + b"\x01\x80" + mask, fragment), DECODE_ERROR),
        "a nested frame": ([UPGRADE, b"\x81\xfe\x0f\xa0" + mask + b"[" * 4000], DECODE_ERROR),
    }


async def find_problem(server: Server, chunks: Iterable[bytes], refusal: bytes) -> str | None:
    """Send input until the server answers, and return the answer unless it is the refusal."""
    reader, writer = await asyncio.open_connection(server.host, server.port)

    async def send() -> None:
        with suppress(ConnectionError):
            for chunk in chunks:
                writer.write(chunk)
                await writer.drain()
                await asyncio.sleep(0)

    sending, received = asyncio.create_task(send()), b""
    try:
        async with asyncio.timeout(WAIT_TIMEOUT_S):
            while not re.search(refusal, received) and (data := await reader.read(MIB)):
                received += data
                if re.match(rb"HTTP/1.1 [2-5]", received):
                    break
    except TimeoutError:
        return f"no refusal after {received[-300:]}"
    except ConnectionError:
        return None  # The server has closed the connection with input unread.
    finally:
        sending.cancel()
        await asyncio.wait([sending])
        writer.transport.abort()
    return None if re.search(refusal, received) else str(received[:500])


def cpu_s(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def status_bytes(pid: int, name: str) -> int:
    return int(re.findall(rf"{name}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) * 1024


async def test_oversized_input_is_refused_cheaply(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HEARTH_MEDIA_FILE_BYTES=str(5 * MIB)).start()
    try:
        ann, pid = server.create_user("ann"), server.process.pid
        _, channel = server.guild("Mine", "ann")
        cap = status_bytes(pid, "VmData") + SPARE_MEMORY_BYTES
        resource.prlimit(pid, resource.RLIMIT_DATA, (cap, cap))  # Image workers inherit it.
        problems = {}
        for name, (chunks, refusal) in list_inputs(ann.token, channel).items():
            before_s = cpu_s(pid)
            if problem := await find_problem(server, chunks, refusal):
                problems[name] = problem
            assert (await ann.get("/users/@me")).status == 200, name
            if (used_s := cpu_s(pid) - before_s) > MAX_CPU_S:
                problems[name] = f"{used_s:.1f} s"
        await ann.close()
        assert not problems, json.dumps(problems, indent=1)
        assert "MemoryError" not in server.log.read_text()
    finally:
        server.stop()
