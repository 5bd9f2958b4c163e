"""Measures memory and time for the upload and download of a 100 MB file."""

from __future__ import annotations

import http.client
import json
import os
import threading
import time
from collections.abc import Iterator

from perf.support import servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, scenario, seed_guild

CHUNK = os.urandom(1 << 20)
BOUNDARY = "files-go-here"
GOAL_MB = 30.0


class MemoryMonitor(threading.Thread):
    """Records the peak memory of a server and its children in MB while the block runs."""

    def __init__(self, server: Server) -> None:
        super().__init__(daemon=True)
        self._server = server
        self._ended = threading.Event()
        self.before = self.most = server.rss_bytes() / 1e6

    def run(self) -> None:
        while not self._ended.wait(0.02):
            self.most = max(self.most, self._server.rss_bytes() / 1e6)

    def __enter__(self) -> MemoryMonitor:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self.join()

    @property
    def extra(self) -> float:
        return self.most - self.before


def body(size: int) -> Iterator[bytes]:
    head = 'Content-Disposition: form-data; name="files[0]"; filename="f.bin"\r\n\r\n'
    yield f"--{BOUNDARY}\r\n{head}".encode()
    for at in range(0, size, len(CHUNK)):
        yield CHUNK[: size - at]
    yield f"\r\n--{BOUNDARY}--\r\n".encode()


def send(server: Server, channel_id: int, token: str, size: int) -> str:
    """Post a message with a file of `size` bytes, and return the file's URL."""
    connection = http.client.HTTPConnection(server.host, server.port, timeout=120)
    length = sum(len(item) for item in body(0)) + size
    headers = {
        "Authorization": token,
        "Content-Type": f"multipart/form-data; boundary={BOUNDARY}",
        "Content-Length": str(length),
    }
    path = f"/api/v10/channels/{channel_id}/messages"
    connection.request("POST", path, body=body(size), headers=headers)
    response = connection.getresponse()
    text = response.read()
    connection.close()
    if response.status != 200:
        raise BenchmarkError(f"POST of a file: {response.status} {text[:200]!r}")
    url: str = json.loads(text)["attachments"][0]["url"]
    return url


def fetch(server: Server, url: str, size: int) -> None:
    connection = http.client.HTTPConnection(server.host, server.port, timeout=120)
    connection.request("GET", "/cdn/" + url.partition("/cdn/")[2])
    response = connection.getresponse()
    got = 0
    while piece := response.read(1 << 20):
        got += len(piece)
    connection.close()
    if (response.status, got) != (200, size):
        raise BenchmarkError(f"GET of a file: {response.status}, {got} bytes")


@scenario("media.up", "media.down", "media.rate")
def media(scale: Scale) -> list[Result]:
    size = scale.of(100_000_000, 10_000_000)
    seeded = seed_guild(1)
    up: list[float] = []
    down: list[float] = []
    rates: list[float] = []
    for _ in range(scale.rounds):
        with servers.hearth(seeded.data) as server:
            # Send a small file first, so that loading code does not count.
            fetch(server, send(server, seeded.channels[0], seeded.owner_token, 1000), 1000)
            time.sleep(scale.of(3, 1))
            with MemoryMonitor(server) as sending:
                begun = time.monotonic()
                url = send(server, seeded.channels[0], seeded.owner_token, size)
                rates.append(size / 1e6 / (time.monotonic() - begun))
            time.sleep(scale.of(3, 1))
            with MemoryMonitor(server) as fetching:
                fetch(server, url, size)
        up.append(sending.extra)
        down.append(fetching.extra)
        progress(f"  in {up[-1]:.1f} MB, out {down[-1]:.1f} MB, {rates[-1]:.0f} MB/s")
    goal = f"< {GOAL_MB:.0f}"
    worst = max(up), max(down)
    return [
        Result("media.up", format_spread(up, 1), goal, worst[0] < GOAL_MB, {"mb": up}),
        Result(
            "media.down",
            format_spread(down, 1),
            goal,
            worst[1] < GOAL_MB,
            {"mb": down},
        ),
        Result(
            "media.rate",
            f"{median(rates):.0f}",
            "",
            None,
            {"mb_s": rates},
        ),
    ]
