"""The plain protocol with a durable log, which shows how soon this machine can confirm a message.

A thread commits all waiting frames to LMDB, keyed by channel and number. Then each frame goes to
the sessions of its channel, and its author gets an answer. Nothing is checked, decoded or indexed.

durable_protocol.py PORT FRAME_FILE LOG_FOLDER SESSIONS_PER_CHANNEL
"""

from __future__ import annotations

import asyncio
import sys
import threading
from itertools import count
from pathlib import Path
from queue import SimpleQueue

import lmdb
import uvloop

from perf.peers.plain_protocol import RESPONSE, Room, serve

Post = tuple[bytes, bytes, asyncio.Transport]
"""The channel, the frame, and the author's connection."""


class DurableRoom(Room):
    """Channels with `size` sessions each. Create it on the event loop."""

    def __init__(self, frame: bytes, folder: str, size: int) -> None:
        super().__init__(frame)
        self.size = size
        self.channels: dict[bytes, list[asyncio.Transport]] = {}
        self.waiting: SimpleQueue[Post] = SimpleQueue()
        log, loop = lmdb.open(folder, map_size=1 << 36), asyncio.get_running_loop()
        threading.Thread(target=self._write, args=(log, loop), daemon=True).start()

    def post(self, request: bytes, mark: bytes, author: asyncio.Transport) -> None:
        channel = request[: request.index(b"/messages")].rpartition(b"/")[2]
        self.waiting.put((channel, self.before + mark + self.after, author))

    def _write(self, log: lmdb.Environment, loop: asyncio.AbstractEventLoop) -> None:
        numbers = count()
        while True:
            batch = [self.waiting.get()]
            batch += [self.waiting.get() for _ in range(self.waiting.qsize())]
            with log.begin(write=True) as txn:
                for channel, frame, _ in batch:
                    txn.put(channel + next(numbers).to_bytes(8), frame)
            loop.call_soon_threadsafe(self._confirm, batch)

    def _confirm(self, batch: list[Post]) -> None:
        for channel, frame, author in batch:
            if channel not in self.channels:
                self.channels[channel] = [self.live.pop() for _ in range(self.size)]
            for session in self.channels[channel]:
                session.write(frame)
            author.write(RESPONSE)


async def main(frame: bytes) -> None:
    await serve(int(sys.argv[1]), DurableRoom(frame, sys.argv[3], int(sys.argv[4])))


if __name__ == "__main__":
    uvloop.run(main(Path(sys.argv[2]).read_bytes()))
