"""A process's connection to its node's presence relay."""

import asyncio
from contextlib import suppress
from pathlib import Path

import msgspec

from hearth.core.cluster.presence.records import RelayNotice
from hearth.net.cluster.presence.relay import RELAY_SOCKET, ProcessReport
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.runtime.periodic import supervise
from hearth.runtime.presence.uplink import PresenceUplink

HEARTBEAT_INTERVAL_S = 1.0
RETRY_DELAY_S = 0.1

BATCH_WINDOW_S = 0.005
"""Requests within this time share a report."""

_decode_notice = msgspec.msgpack.Decoder(RelayNotice).decode


class RelayClient:
    """Carries the messages between `uplink` and the relay."""

    def __init__(self, data: Path, uplink: PresenceUplink, origin: int) -> None:
        self._path, self._uplink, self._origin = data / RELAY_SOCKET, uplink, origin
        self._wake = asyncio.Event()
        uplink.on_requests = self._wake.set

    async def run(self) -> None:
        """Stay connected until canceled."""
        loop = asyncio.get_running_loop()

        async def connect() -> None:
            try:
                _, relay = await loop.create_unix_connection(
                    lambda: RpcConnection(self._on_notice, lambda connection: self._wake.set()),
                    str(self._path),
                )
                try:
                    await self._report(relay)
                finally:
                    relay.abort()
            except OSError:
                pass  # Another worker is about to become the relay.
            except Exception:
                self._uplink.disconnect()  # The next connection must start from scratch.
                raise
            self._uplink.disconnect()

        await supervise("presence", connect, RETRY_DELAY_S)

    async def _report(self, relay: RpcConnection) -> None:
        loop, beat_at = asyncio.get_running_loop(), 0.0
        while relay.is_open:
            if is_due := loop.time() >= beat_at:
                beat_at = loop.time() + HEARTBEAT_INTERVAL_S
                self._uplink.sweep()
            self._wake.clear()
            if (requests := self._uplink.take_requests()) or is_due:
                relay.send(
                    FrameKind.CALL, msgspec.msgpack.encode(ProcessReport(self._origin, requests))
                )
            await asyncio.sleep(BATCH_WINDOW_S)
            with suppress(TimeoutError):
                async with asyncio.timeout_at(beat_at):
                    await self._wake.wait()

    def _on_notice(self, relay: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        self._uplink.receive(_decode_notice(data))
