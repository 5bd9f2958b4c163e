"""A process's connection to its node's presence relay."""

import asyncio
from contextlib import suppress
from pathlib import Path

import msgspec

from hearth.net.cluster.presence.relay import RELAY_SOCKET, OriginReport, RelayNotice
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.runtime.presence.gossiped import GossipDirectory

HEARTBEAT_INTERVAL_S = 1.0
RETRY_DELAY_S = 0.2

BATCH_WINDOW_S = 0.02
"""Changes within this time share a write to the table."""

_decode_notice = msgspec.msgpack.Decoder(RelayNotice).decode


class RelayClient:
    """Sends the records of `directory` to the relay, and tells it when the table has changed."""

    def __init__(self, data: Path, directory: GossipDirectory) -> None:
        self._path, self._directory = data / RELAY_SOCKET, directory
        self._heartbeat = 0
        self._wake = asyncio.Event()
        directory.on_published = self._wake.set

    async def run(self) -> None:
        """Stay connected until canceled. The table remains readable between two relays."""
        loop = asyncio.get_running_loop()
        while True:
            with suppress(OSError):
                _, relay = await loop.create_unix_connection(
                    lambda: RpcConnection(self._on_notice, lambda connection: self._wake.set()),
                    str(self._path),
                )
                try:
                    await self._report(relay)
                finally:
                    relay.abort()
            self._directory.is_complete = False
            await asyncio.sleep(RETRY_DELAY_S)

    async def _report(self, relay: RpcConnection) -> None:
        loop, origin = asyncio.get_running_loop(), self._directory.origin
        sent, beat_at = 0, 0.0
        while relay.is_open:
            if loop.time() >= beat_at:
                beat_at = loop.time() + HEARTBEAT_INTERVAL_S
                self._heartbeat += 1
                self._directory.sweep()
            self._wake.clear()
            report = OriginReport(self._heartbeat, origin.delta(sent))
            relay.send(FrameKind.CALL, msgspec.msgpack.encode(report))
            sent = origin.version
            await asyncio.sleep(BATCH_WINDOW_S)
            with suppress(TimeoutError):
                async with asyncio.timeout_at(beat_at):
                    await self._wake.wait()

    def _on_notice(self, relay: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        notice = _decode_notice(data)
        self._directory.is_complete = notice.is_complete
        self._directory.apply(notice.changes)
