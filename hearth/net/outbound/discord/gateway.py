"""A minimal client for Discord's gateway (Discord reference, "Gateway")."""

import asyncio
import logging
import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import inf
from time import monotonic

from aiohttp import ClientError, ClientWebSocketResponse, WSMsgType
from yarl import URL

from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.net.outbound.discord.api import MAX_RESPONSE_BYTES, DiscordApi, JsonObject, as_object
from hearth.net.outbound.discord.parsing import get_int
from hearth.runtime.periodic import Backoff, RetryLaterError, supervise

logger = logging.getLogger(__name__)

INTENTS = 1 << 0 | 1 << 1 | 1 << 2 | 1 << 9
"""Guilds, members, bans and messages. Messages are fetched, so events need no content."""

RESERVED_SESSIONS = 100
"""Daily sessions that stay unused. Discord resets the token of a bot that exceeds its 1,000."""

IDENTIFY_INTERVAL_S, CONNECT_TIMEOUT_S, MAX_DELAY_S = 5.0, 30.0, 60.0

GAP_INTERVAL_S = 600.0
"""How often a gap is reported while no connection succeeds."""

DISCONNECTED, GAP = "disconnected", "gap"
"""Pseudo-events. After a gap, Discord won't replay what was missed."""

_DISPATCH, _HEARTBEAT, _IDENTIFY, _RESUME, _RECONNECT, _INVALID_SESSION = 0, 1, 2, 6, 7, 9
_HEARTBEAT_ACK = 11
_FATAL_CODES, _SESSION_ENDED_CODES = (4004, *range(4010, 4015)), (4003, 4007, 4009)
_FAILURES = ClientError, OSError, ValueError, TypeError, ImportSourceError, DiscordRejectedError


class DiscordGateway:
    """Passes events to `on_event`. If that fails, a resume delivers the event again."""

    def __init__(
        self, api: DiscordApi, token: str, on_event: Callable[[str, JsonObject], Awaitable[None]]
    ) -> None:
        self._api, self._token, self._on_event = api, token, on_event
        self._url = self._session_id = ""
        self._sequence: int | None = None
        self._identified_at = self._current_at = -inf
        self._is_acknowledged = True

    async def run(self) -> None:
        """Connect and reconnect until canceled."""
        close_code: int | None = None

        async def connect() -> None:
            nonlocal close_code
            started_at = monotonic()
            if close_code not in _FATAL_CODES:
                with suppress(*_FAILURES):
                    close_code = await self._connect()
                    logger.info("bridge gateway closed code=%s", close_code)
            await self._on_event(DISCONNECTED, {})
            if monotonic() > self._current_at + GAP_INTERVAL_S:
                self._session_id, self._current_at = "", monotonic()
                await self._on_event(GAP, {})
            if monotonic() < started_at + 2 * MAX_DELAY_S:
                raise RetryLaterError  # Only a stable connection resets the backoff.

        await supervise("bridge-gateway", connect, 1.0, backoff=Backoff(1.0, MAX_DELAY_S))

    async def _connect(self) -> int | None:
        if not self._session_id:
            await asyncio.sleep(max(self._identified_at + IDENTIFY_INTERVAL_S - monotonic(), 0))
            gateway = await self._api.get_object("/gateway/bot")
            limit = as_object(gateway.get("session_start_limit"))
            if get_int(limit, "remaining") <= RESERVED_SESSIONS:
                raise ImportSourceError("rate_limited")
            self._url, self._sequence = str(gateway.get("url")), None
        url = URL(self._url).with_query(v=10, encoding="json")
        is_plain = url.scheme == "ws" and self._api.site.policy.is_allowlisted(url)
        async with asyncio.timeout(CONNECT_TIMEOUT_S):
            socket = await self._api.session.ws_connect(
                url.with_scheme("http" if is_plain else "https"), max_msg_size=MAX_RESPONSE_BYTES
            )
        try:
            hello = as_object(await socket.receive_json(timeout=CONNECT_TIMEOUT_S))
            interval_ms = max(get_int(as_object(hello.get("d")), "heartbeat_interval"), 1000)
            await self._log_in(socket)
            heartbeats = asyncio.create_task(self._send_heartbeats(socket, interval_ms))
            try:
                await self._receive(socket)
            finally:
                heartbeats.cancel()
        finally:
            with suppress(TimeoutError):  # Code 1000 would end the session.
                await asyncio.wait_for(socket.close(code=4000), 0.5)
        if socket.close_code in _SESSION_ENDED_CODES:
            self._session_id = ""
        return socket.close_code

    async def _log_in(self, socket: ClientWebSocketResponse) -> None:
        if self._session_id:
            opcode, fields = _RESUME, {"session_id": self._session_id, "seq": self._sequence}
        else:
            self._identified_at = monotonic()
            properties = {"os": "linux", "browser": "Hearth", "device": "Hearth"}
            opcode, fields = _IDENTIFY, {"intents": INTENTS, "properties": properties}
        await socket.send_json({"op": opcode, "d": {"token": self._token, **fields}})

    async def _send_heartbeats(self, socket: ClientWebSocketResponse, interval_ms: int) -> None:
        await asyncio.sleep(secrets.randbelow(interval_ms) / 1000)
        self._is_acknowledged = True
        with suppress(ClientError, OSError):
            while self._is_acknowledged:
                self._is_acknowledged = False
                await socket.send_json({"op": _HEARTBEAT, "d": self._sequence})
                await asyncio.sleep(interval_ms / 1000)
        await socket.close(code=4000)

    async def _receive(self, socket: ClientWebSocketResponse) -> None:
        while (frame := await socket.receive()).type == WSMsgType.TEXT:
            payload = as_object(frame.json())
            opcode, name, data = payload.get("op"), str(payload.get("t")), payload.get("d")
            if opcode == _HEARTBEAT:
                await socket.send_json({"op": _HEARTBEAT, "d": self._sequence})
            elif opcode == _HEARTBEAT_ACK:
                self._is_acknowledged, self._current_at = True, monotonic()
            elif opcode in (_RECONNECT, _INVALID_SESSION):
                if opcode == _INVALID_SESSION and not data:
                    self._session_id = ""
                return
            elif opcode == _DISPATCH:
                fields = as_object(data if isinstance(data, dict) else {})
                if name == "READY":
                    self._session_id = str(fields.get("session_id"))
                    self._url = str(fields.get("resume_gateway_url") or self._url)
                await self._on_event(name, fields)
                self._sequence, self._current_at = get_int(payload, "s"), monotonic()
