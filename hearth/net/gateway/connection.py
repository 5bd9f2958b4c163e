"""The gateway server and its connections. A connection gets a session on IDENTIFY or RESUME."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial

from hearth.actions.bots.request_log import log_api_error
from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.dms import render_dms
from hearth.actions.users.gateway import start_session
from hearth.actions.users.users import render_ready_user
from hearth.core.errors import ApiError
from hearth.core.events.base import (
    ALL_INTENTS,
    CONTENT_INTENT,
    GUEST_INTENTS,
    NO_INTENT_REQUIRED,
    USER_INTENTS,
)
from hearth.core.ids import CORRECTIONS
from hearth.core.operations import Principal
from hearth.core.ports.errors import StorageError
from hearth.core.users.presence import PresencePut
from hearth.core.users.ready import ReadyData
from hearth.net.bot_relay.hosts import GATEWAY_URL, RELAY_HOST, RELAY_PARAMETER
from hearth.net.compression.zstd import ZstdStream
from hearth.net.gateway import protocol, ready, ready_user, request_log, trace
from hearth.net.gateway.audience import in_shard
from hearth.net.gateway.commands import handle_command, read_body
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.login_queue import (
    HEAD_START_SPREADS,
    MAX_HEAD_START_S,
    MAX_SPREAD_MS,
    SPREAD_MS_PER_SESSION,
    LoginQueue,
    rank_login,
)
from hearth.net.gateway.presence.confirmations import Confirmations
from hearth.net.gateway.presence.sessions import adopt_saved_status
from hearth.net.gateway.protocol import (
    DECODE_ERROR,
    HEARTBEAT_ACK,
    HELLO,
    INVALID_SESSION,
    RECONNECT,
    UNKNOWN_ERROR,
    CloseGateway,
    GatewayAction,
    GatewayCommand,
    GatewayProtocol,
    Heartbeat,
    Identify,
    ReadMarks,
    Resume,
)
from hearth.net.gateway.pump import SESSIONS_PER_STEP
from hearth.net.gateway.read_marks import ReadMarkQueue
from hearth.net.gateway.ready_user import ReadyUserData
from hearth.net.gateway.resumed import WebClientObject, build_resumed
from hearth.net.gateway.session import ONLINE, RESUME_TIMEOUT_S, STALL_TIMEOUT_S, Session
from hearth.net.gateway.websocket.codec import (
    PACKED,
    PLAIN,
    ZLIB,
    ZLIB_STREAM,
    Compression,
    encode_control,
)
from hearth.net.gateway.websocket.connection import WebSocketConnection
from hearth.net.gateway.websocket.frames import WebSocketMessage, close_frame
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import on_behalf_of, share_loop

logger = logging.getLogger(__name__)

HIGH_WATER_BYTES = 16 * 1024
"""Transport buffer size above which a session stops writing (backpressure)."""

OFFLINE_DELAY_S = 15.0
"""How long after a disconnect the user is shown as offline."""

MOVED_OFFLINE_DELAY_S = 75.0
"""The same if the server asked for the reconnect. Browsers wake some hidden pages once a minute."""

SWEEP_SLICE_S = 0.005
"""A sweep's time budget per event loop iteration."""

SLOW_REQUEST_S = 3.0
"""Heartbeats don't wait for a login or command that takes longer than this."""

MAX_CONNECTIONS = 50
"""Maximum connections of one user."""


class Gateway:
    """The gateway at `/gateway`: the hub, and the sockets of its sessions."""

    def __init__(self, runtime: Runtime, *, scale: float) -> None:
        self.runtime = runtime
        self.hub = Hub(runtime, revoke=self.revoke, invalidate=self.invalidate)
        runtime.load.is_delivering = lambda: bool(self.hub.pump.dirty)
        self.hub.pump.is_overloaded = lambda: runtime.shedder.is_overloaded
        self.sessions = self.hub.sessions
        self.event_count = self.hub.event_count
        self.is_in_use = self.hub.is_in_use
        self.announce = self.hub.presences.announce
        self.max_messages = 0
        """Maximum messages of one connection per window."""
        self.max_connections = 0
        """Maximum connections of one user."""
        self.rescale(scale)
        self.login_queue = LoginQueue()
        self.read_marks = ReadMarkQueue(runtime)
        self.confirmations = Confirmations(self.hub, self._request_heartbeat, self.spread_ms)
        self.connections: dict[GatewayConnection, None] = {}
        self.by_session: dict[str, GatewayConnection] = {}
        self.on_close: Callable[[str], None] = lambda key: None
        """Called with the connection limiter's key when a connection closes."""
        self.on_bot_session: Callable[[Session], None] = lambda session: None
        """Called with each new session of a bot."""
        self.web_client = WebClientObject([], None)
        self.closing = False
        self.caller_addresses: list[str] = []
        """The IP addresses of those who were in a call at the latest restart."""
        self.is_accepting = True
        """Whether clients may connect. A leader accepts none, but can hold detached sessions."""
        self.has_voice = True
        """Whether the server has a voice gateway."""
        self.fetch_session: Callable[[str, bytes, int], Awaitable[None]] | None = None
        """Transfers a session here from another process, given its ID, token hash and `seq`."""
        self.on_session_changed: Callable[[Session], None] = lambda session: None
        """Called when a session starts, and after each of its commands."""
        self._sweep_queue: list[GatewayConnection | Session] = []
        self._sweep_size = 0
        self._is_draining = False

    # Overload

    def delivery_steps(self) -> float:
        """Return how many event loop iterations the pending deliveries need."""
        return len(self.hub.pump.dirty) / SESSIONS_PER_STEP

    def spread_ms(self) -> int:
        """Return the time over which pages should spread their reconnects if all are cut off."""
        crowd = max(len(self.sessions), len(self.connections))
        return min(int(crowd * SPREAD_MS_PER_SESSION), MAX_SPREAD_MS)

    def note_callers(self) -> None:
        """Remember where callers connect from. Before a TLS handshake, nothing else shows them."""
        callers = filter(None, map(self.by_session.get, self.hub.voice.session_ids()))
        peers = (caller.transport.get_extra_info("peername") for caller in callers)
        self.caller_addresses = sorted({peer[0] for peer in peers if peer})

    def head_start_s(self) -> float:
        """Return how long the callers go first after a restart."""
        duration_s = min(HEAD_START_SPREADS * self.spread_ms() / 1000, MAX_HEAD_START_S)
        return duration_s if self.caller_addresses else 0

    def delay_presence(self, session: Session, command: GatewayCommand) -> bool:
        """Under overload, postpone a command that changes a presence. Return whether it was."""
        shedder = self.runtime.shedder
        if command.op != protocol.PRESENCE_UPDATE or not shedder.is_overloaded or self._is_draining:
            return False
        before, after = session.presence, read_body(PresencePut, command)
        # Invisible and Do Not Disturb protect the user. A repeated presence only reports activity.
        if after in (None, before) or not {before.status, after.status} <= {"online", "idle"}:
            return False
        if not shedder.try_shed("presence"):
            return False
        session.presence = after
        shedder.delay_presence(session.id, partial(self._publish_delayed, session.id))
        return True

    def flush_presences(self) -> None:
        """Stop delaying presences, because a restart restores them without events."""
        self._is_draining = True
        self.runtime.shedder.publish_presences()

    def _publish_delayed(self, session_id: str) -> None:
        if (session := self.sessions.get(session_id)) is not None and session.present:
            self.announce(session)

    # Ending sessions

    def rescale(self, scale: float) -> None:
        """Set the factor for the limits of new connections."""
        self.max_messages = max(1, int(protocol.RATE_LIMIT * scale))
        self.max_connections = max(1, int(MAX_CONNECTIONS * scale))

    def revoke(self, session: Session) -> None:
        """Close a session whose token was revoked."""
        connection = self.by_session.get(session.id)
        self.drop(session)
        if connection is not None:
            connection.close(protocol.AUTHENTICATION_FAILED)

    def invalidate(self, session: Session) -> None:
        """End a session, and let its client re-identify on the same connection (opcode 9)."""
        connection = self.by_session.get(session.id)
        self.drop(session)
        if connection is not None:
            connection.reset_session()
            connection.send_control(INVALID_SESSION, b"false")

    def drop(self, session: Session) -> None:
        """End a session permanently. Its user goes offline with the last session."""
        self.confirmations.on_leave(session)
        self.by_session.pop(session.id, None)
        self.hub.voice.leave(session)
        self.hub.voice.forget(session)
        self.hub.end(session)
        self.announce(session, gone=True)
        self.hub.presences.release(session)

    def release(self, session: Session) -> list[int]:
        """Release a session to another process. Return the aggregates where it is in voice."""
        self.confirmations.on_leave(session)
        connection = self.by_session.pop(session.id, None)
        if connection is not None:
            connection.session = None
            connection.request_reconnect()
        voice_aggregates = self.hub.voice.forget(session)
        self.hub.end(session)
        self.hub.presences.release(session)
        return voice_aggregates

    def detach(self, connection: "GatewayConnection", *, ended: bool) -> None:
        """Detach the session of a connection that closes; end it if its client asked for that."""
        session = connection.session
        if session is None or self.by_session.get(session.id) is not connection:
            return
        del self.by_session[session.id]
        if ended:
            self.drop(session)
            return
        if connection.is_dismissed and (self.closing or not self.is_accepting):
            self.hub.await_resume(session, self.runtime.clock.now())
            return
        self.announce(session)  # Leaders notify a disconnected user on other devices.
        for other in self.hub.detach(session, self.runtime.clock.now()):
            self.drop(other)

    # User queries

    def connection_count(self, user_id: int) -> int:
        sessions = self.hub.by_user.get(user_id, ())
        return sum(session.id in self.by_session for session in sessions)

    def is_afk(self, user_id: int) -> bool:
        """Return whether all of a user's clients report AFK."""
        return all(session.presence.afk for session in self.hub.by_user.get(user_id, ()))

    def voice_endpoint(self, session: Session) -> str:
        """Return the address of the voice gateway: the one that the client used, with `/voice`."""
        connection = self.by_session.get(session.id)
        if connection is None or not self.has_voice:
            return ""
        if connection.is_relayed and connection.url.startswith("ws:"):
            return RELAY_HOST  # Libraries always use TLS for voice.
        return connection.url.partition("://")[2].removesuffix("/gateway") + "/voice"

    # Maintenance

    def sweep(self) -> None:
        """Check a sixteenth of the connections and detached sessions. Call this every second."""
        now = self.runtime.clock.now()
        # After a proxy's reload, hidden pages wait for up to three and a half spreads.
        delay_s = OFFLINE_DELAY_S + 3.5 * self.spread_ms() / 1000
        for session in list(self.hub.detached):
            if (away_s := now - session.detached_at) > RESUME_TIMEOUT_S:
                self.drop(session)
            elif session.present and away_s > delay_s and not self._is_expected(session, away_s):
                self.hub.voice.leave(session)
                self.confirmations.report_silence(session)
                self.announce(session, gone=True)
                session.present = False
        self.runtime.presence.sweep()
        if not self._sweep_queue:
            self._sweep_queue = [*self.connections, *self.hub.detached]
            self._sweep_size = len(self._sweep_queue) // 16 + 1
        batch = self._sweep_queue[-self._sweep_size :]
        del self._sweep_queue[-self._sweep_size :]
        self._check(batch)

    def _request_heartbeat(self, session: Session) -> bool:
        """Send opcode 1 behind a session's events. Return False if it has no connection."""
        connection = self.by_session.get(session.id)
        if connection is None:
            return False
        self.hub.pump.flush(session)
        connection.send_control(protocol.HEARTBEAT, b"null")
        return True

    def _is_expected(self, session: Session, away_s: float) -> bool:
        """Return whether a moved session may still resume, as its client hasn't logged in anew."""
        if self.hub.detached[session] or away_s > MOVED_OFFLINE_DELAY_S:
            return False
        return not session.is_restored or not any(
            not other.is_restored and (other.token, other.shard) == (session.token, session.shard)
            for other in self.hub.by_user[session.user_id]
        )

    def _check(self, batch: "list[GatewayConnection | Session]") -> None:
        """Check a batch, spreading it over several event loop iterations if necessary."""
        now = self.runtime.clock.now()
        while batch:
            connection = batch.pop()
            if isinstance(connection, GatewayConnection):
                if connection in self.connections:
                    connection.check(now)
            elif connection in self.hub.detached and not connection.trim():
                self.drop(connection)
            if self.runtime.clock.now() - now > SWEEP_SLICE_S:
                asyncio.get_running_loop().call_soon(self._check, batch)
                return

    def request_reconnect(self) -> None:
        """Ask every client to reconnect."""
        spread_ms = self.spread_ms()
        for connection in list(self.connections):
            connection.request_reconnect(spread_ms)

    def stop_accepting(self) -> None:
        """Ask all current and future clients to reconnect."""
        self.is_accepting = False
        self.request_reconnect()

    async def close(self) -> None:
        """Ask every client to reconnect, and close all connections. Sessions can be resumed."""
        self.closing = True
        self.request_reconnect()
        for _ in range(50):
            if not self.connections:
                break
            await asyncio.sleep(0.02)
        for connection in list(self.connections):
            connection.abort()


class GatewayConnection(WebSocketConnection):
    """One client's WebSocket."""

    __slots__ = (
        "_enqueued_at",
        "_progress_at",
        "_unsent_bytes",
        "coding",
        "gateway",
        "is_dismissed",
        "is_relayed",
        "limit_key",
        "protocol",
        "session",
        "url",
        "v9",
        "wants_spread",
    )

    NAME = "gateway"
    DECODE_ERROR_CODE = DECODE_ERROR
    INTERNAL_ERROR_CODE = UNKNOWN_ERROR

    def __init__(
        self,
        gateway: Gateway,
        transport: asyncio.Transport,
        query: Mapping[str, str],
        url: str,
        limit_key: str = "",
        response: bytes = b"",
    ) -> None:
        """Send HELLO, preceded by the handshake `response` if that is still unsent."""
        super().__init__(transport, protocol.MAX_USER_MESSAGE_BYTES)
        self.gateway = gateway
        self.limit_key = limit_key
        self.coding = parse_compression(query)
        self.url = url
        self.is_relayed = RELAY_PARAMETER in query
        self.is_dismissed = False
        """Whether the server has asked this client to reconnect."""
        self.v9 = query.get("v") == "9"
        self.wants_spread = query.get("spread") == "1"
        now = gateway.runtime.clock.now()
        self.protocol = GatewayProtocol(now, rate_limit=gateway.max_messages)
        self.session: Session | None = None
        self._enqueued_at = self._progress_at = now
        self._unsent_bytes = 0
        transport.set_write_buffer_limits(high=HIGH_WATER_BYTES)
        gateway.connections[self] = None
        spread = b',"spread_ms":%d' % gateway.spread_ms() if self.wants_spread else b""
        extras = spread + _encode_corrections()
        hello = b'{"heartbeat_interval":%d%b}' % (protocol.HEARTBEAT_INTERVAL_S * 1000, extras)
        trace.log_sent(HELLO, hello, None)
        transport.write(response + encode_control(HELLO, hello, self.coding, first=True))
        if query.get("v", "10") not in ("9", "10"):
            self.close(protocol.INVALID_VERSION)
        elif query.get("encoding", "json") != "json":
            self.close(DECODE_ERROR)
        elif gateway.closing:
            self.request_reconnect(gateway.spread_ms())  # It would return ahead of the callers.
        elif not gateway.is_accepting:
            self.request_reconnect()

    # Transport callbacks

    def on_message(self, message: WebSocketMessage) -> None:
        trace.log_received(message.data, self.session)
        output = self.protocol.receive(message.data, self.gateway.runtime.clock.now())
        if isinstance(output, CloseGateway) and self.session is None:
            self._reject(request_log.extract_token(message.data), output.code)
        else:
            self._handle_output(output)

    def on_close_frame(self, code: int) -> None:
        """Handle a close frame. The codes 1000 and 1001 also end the session."""
        trace.log_close("<", code, self.session)
        self._end(close_frame(code), ended=code in (1000, 1001))

    def connection_lost(self, exc: Exception | None) -> None:
        """Forget the socket. Its session waits to be resumed."""
        self._detach(ended=False)
        self.gateway.connections.pop(self, None)
        self.gateway.on_close(self.limit_key)

    def pause_writing(self) -> None:
        """Hold events back while the transport is full."""
        self._paused = True
        self._progress_at = self.gateway.runtime.clock.now()
        self._unsent_bytes = self.transport.get_write_buffer_size()
        if self.session is not None:
            self.session.write = None

    def resume_writing(self) -> None:
        """Send the events that were held back."""
        self._paused = False
        if self.session is not None:
            self.session.write = trace.wrap_writer(self.session, self.transport.write)
            self.gateway.hub.pump.flush(self.session)

    # Messages to the client

    def send_control(self, op: int, d: bytes) -> None:
        """Send a non-dispatch payload."""
        if not self.transport.is_closing():
            trace.log_sent(op, d, self.session)
            self.transport.write(encode_control(op, d, self.coding))

    def close(self, code: int) -> None:
        """Close with a gateway close code. The session stays resumable."""
        if not self.transport.is_closing():
            trace.log_close(">", code, self.session)
            if self.session is not None and not self.session.is_user:
                request_log.record_close(self.gateway.runtime, self.session.user_id, code)
            self._end(close_frame(code, protocol.CLOSE_REASONS[code]), ended=False)

    def _reject(self, token: str | None, code: int) -> None:
        """Close a connection without a session, and record why in the bot's request log."""
        if token is not None and not self.transport.is_closing():
            runtime = self.gateway.runtime
            runtime.tasks.start(
                request_log.record_failed_login(runtime, token, code), name="request-log"
            )
        self.close(code)

    def request_reconnect(self, spread_ms: int | None = None) -> None:
        """Ask the client to reconnect, within `spread_ms` if a crowd does. It can then resume."""
        self.is_dismissed = True
        self.send_control(RECONNECT, self._encode_spread(spread_ms))
        self.close(UNKNOWN_ERROR)

    def _encode_spread(self, spread_ms: int | None) -> bytes:
        if spread_ms is None or not self.wants_spread:
            return b"null"
        return b'{"spread_ms":%d}' % spread_ms

    def abort(self) -> None:
        """Abort the connection without a close frame."""
        self.transport.abort()

    def reset_session(self) -> None:
        """Continue without a session, as after HELLO."""
        self.session = None
        self.protocol.restart()

    def check(self, now: float) -> None:
        """Close the connection on a heartbeat timeout, or abort it if the client stops reading."""
        closing = self.transport.is_closing()
        if closing or self._paused:
            unsent_bytes = self.transport.get_write_buffer_size()
            if unsent_bytes < self._unsent_bytes:
                self._unsent_bytes, self._progress_at = unsent_bytes, now
            elif now - self._progress_at > STALL_TIMEOUT_S:
                logger.info("connection stalled unsent_bytes=%d", unsent_bytes)
                self.abort()
                return
        if closing:
            return
        if self._queue is not None and now - self._enqueued_at > SLOW_REQUEST_S:
            self.read_ahead()
        # An overloaded process may not have read the heartbeat yet, and reconnects add to its load.
        grace_s = protocol.HEARTBEAT_TIMEOUT_S if self.gateway.runtime.shedder.is_overloaded else 0
        output = self.protocol.tick(now - grace_s)
        session = self.session
        if output is not None:
            self._handle_output(output)
        elif session is not None and not session.trim():
            logger.info("send buffer overrun session=%s unsent=%d", session.id, session.unsent)
            self.abort()
        elif session is not None and session.confirms:
            self.gateway.confirmations.request_if_overdue(session, now - grace_s)

    def _end(self, frame: bytes, *, ended: bool) -> None:
        self.transport.write(frame)
        self._detach(ended=ended)
        self._progress_at = self.gateway.runtime.clock.now()
        self._unsent_bytes = self.transport.get_write_buffer_size()
        self.transport.close()

    def _detach(self, *, ended: bool) -> None:
        self.gateway.detach(self, ended=ended)
        self.session = None

    def _handle_output(self, output: GatewayAction | None) -> None:
        if output is None:
            return
        if isinstance(output, Heartbeat):
            session, seq = self.session, output.seq
            if session is None or seq is None or session.acknowledge(seq):
                self.send_control(HEARTBEAT_ACK, self._encode_spread(self.gateway.spread_ms()))
                if session is not None and session.unsent:
                    self.gateway.hub.pump.mark_dirty(session)
                if session is not None and session.confirms and seq is not None:
                    self.gateway.confirmations.on_heartbeat(session, seq)
            else:
                self.close(protocol.INVALID_SEQ)
        elif isinstance(output, ReadMarks):
            if self.session is not None and self.session.is_user and not self.session.is_guest:
                self.gateway.read_marks.add(self.session, output, self.send_control)
        elif isinstance(output, CloseGateway):
            self.close(output.code)
        else:
            if self._queue is None:
                self._enqueued_at = self.gateway.runtime.clock.now()
            self.enqueue(output, self.gateway.runtime.tasks)

    # Asynchronous handlers

    async def process(self, request: Identify | Resume | GatewayCommand) -> None:
        """Handle IDENTIFY, RESUME or a command."""
        if isinstance(request, Identify):
            try:
                await self._log_in(request)
            except ApiError as exc:
                if exc.error.status != 503 or isinstance(exc, StorageError):
                    raise
                self.request_reconnect()  # A leader or the broker is away.
        elif isinstance(request, Resume):
            await self._resume(request)
        else:
            with on_behalf_of(0 if self.session is None else self.session.user_id):
                await share_loop()
            if self.session is not None and not await self._run_command(self.session, request):
                self.close(DECODE_ERROR)

    async def _run_command(self, session: Session, command: GatewayCommand) -> bool:
        endpoint = self.gateway.voice_endpoint(session)
        was_afk = session.presence.afk
        is_valid = self.gateway.delay_presence(session, command) or await handle_command(
            self.gateway.hub, session, command, endpoint
        )
        if was_afk != session.presence.afk:
            self.gateway.confirmations.on_sign_of_life(session)
        self.gateway.on_session_changed(session)
        return is_valid

    async def _log_in(self, request: Identify) -> None:
        tokens, queue = self.gateway.runtime.tokens, self.gateway.login_queue
        await queue.wait_for_batch()
        # No leader checks this token, and a cluster's worker may be on a replaced Valkey primary.
        is_fresh = self.gateway.hub.follow_user is not None
        caller = await tokens.authenticate(request.token, is_fresh=is_fresh)
        if caller is not None:
            rank = self._rank(request, caller)
            if queue.is_full:
                self.read_ahead()  # Answer heartbeats, and notice if the client leaves.
            async with queue.slot(caller.user_id, rank):
                # The token may have been revoked during the wait.
                if not tokens.is_cached(caller):
                    caller = await tokens.authenticate(request.token)
                if caller is not None and not self.transport.is_closing():
                    await self._identify(request, caller, rank)
        if caller is None:
            self._reject(request.token, protocol.AUTHENTICATION_FAILED)

    def _rank(self, request: Identify | Resume, caller: Principal) -> float:
        return rank_login(None if caller.kind == "bot" else request.priority, self._enqueued_at)

    async def _identify(self, request: Identify, caller: Principal, rank: float) -> None:
        gateway, hub = self.gateway, self.gateway.hub
        runtime = hub.runtime
        if gateway.closing:
            self.request_reconnect()
            return
        bot = caller.kind == "bot"
        intents = GUEST_INTENTS if caller.guest else USER_INTENTS
        application = None
        if bot:
            if request.intents is None:
                self._reject(request.token, protocol.INVALID_INTENTS)
                return
            application = await runtime.metadata.bot_application(caller.user_id)
            if application is None or ready.has_disallowed_intents(
                request.intents, application.flags
            ):
                flags = application.flags if application else 0
                request_log.record_disallowed_intents(
                    runtime, caller.user_id, request.intents, flags
                )
                self.close(protocol.DISALLOWED_INTENTS)
                return
            intents = NO_INTENT_REQUIRED | (request.intents & ALL_INTENTS)
            if self.v9 and not ready.has_disallowed_intents(CONTENT_INTENT, application.flags):
                intents |= CONTENT_INTENT  # Version 9, which discordgo speaks, has no such intent.
            try:
                shard = request.shard[0] if request.shard is not None else 0
                await dispatch(runtime, start_session, caller, {"shard": shard})
            except ApiError as exc:
                logger.info("identify rejected user=%d code=%d", caller.user_id, exc.error.code)
                log_api_error(runtime, caller.user_id, "gateway", "identify", exc)
                if not self.transport.is_closing():
                    self.protocol.restart()
                    self.send_control(INVALID_SESSION, b"false")
                return
        elif gateway.connection_count(caller.user_id) >= gateway.max_connections:
            self.close(protocol.TOO_MANY_SESSIONS)
            return
        session = Session(
            hub.make_session_id(),
            caller.user_id,
            caller.token,
            intents=intents,
            bot=bot,
            shard=request.shard,
            client=ready.client_type(request.properties),
        )
        session.is_restored = False
        session.large_threshold = request.large_threshold
        session.confirms = request.confirms and not bot
        session.batches_presences = request.batches_presences and not bot
        session.presence = request.presence or ONLINE
        if request.compress and self.coding is PLAIN:
            # Libraries also send `compress` beside a transport compression, where it has no effect.
            self.coding = ZLIB
        with hub.pending_sessions.watch(session) as pending:
            if hub.follow_user is not None:
                await hub.follow_user(caller.user_id)
            login_data = await _load_login_data(runtime, caller.user_id, bot=bot)
            runtime.presence.prefetch([caller.user_id, *login_data.watchers])
            guild_ids = [
                guild_id for guild_id in login_data.guild_ids if in_shard(guild_id, request.shard)
            ]
            aggregates = await hub.load_guilds(session, guild_ids)
            rosters = await hub.load_rosters(session, aggregates)
            await ready.warm_caches(runtime, session, aggregates, request, self.coding)
            user_data: ReadyUserData | None = None
            while user_data is None or pending.is_stale:
                if pending.is_stale:
                    pending.is_stale = False
                    login_data = await _load_login_data(runtime, caller.user_id, bot=bot)
                await hub.dms.follow(caller.user_id, login_data.private_ids)
                user_data = (
                    ReadyUserData()
                    if bot
                    else await ready_user.load_user_data(
                        runtime, caller.user_id, aggregates, login_data
                    )
                )
                await gateway.login_queue.wait_for_turn(rank)
                # If a revocation was lost with its leader, the cleared cache is the only sign.
                tokens = runtime.tokens
                if not tokens.is_cached(caller) and not await tokens.authenticate(request.token):
                    pending.revoked = True
            if pending.revoked:
                self.close(protocol.AUTHENTICATION_FAILED)
            elif gateway.closing or pending.has_gap:
                # A process that is handing over its sessions must not start new ones.
                self.request_reconnect()
            if self.transport.is_closing():
                return
            # No await from here on, so that no commit is missed or delivered twice.
            if not bot:
                status = session.saved_status = user_data.settings["status"]
                if request.presence is None or status == "invisible":
                    adopt_saved_status(session, status)
                user_data.presences = hub.presences.contacts.watch(
                    caller.user_id, login_data.watchers
                )
            aggregates = hub.join(session, aggregates, pending.joined_guilds)
            own_user = render_ready_user(runtime, caller.user_id, login_data)
            dms = [] if bot else render_dms(runtime, caller.user_id, login_data.private)
            if not bot:
                ready_user.add_live_state(runtime, user_data, session)
        for event in ready.build_ready(
            runtime,
            session,
            own_user,
            aggregates,
            request,
            application,
            GATEWAY_URL if self.is_relayed else self.url,
            user_data,
            dms,
            rosters,
        ):
            session.push(event)
        if bot and intents & ready.GUILDS:
            for aggregate in aggregates:
                session.push(ready.build_guild_create(session, aggregate))
        announced = self._attach(session)
        hub.pump.write_now(session)
        # A client cannot resume without the session ID in READY, so READY never needs a replay.
        # Dropping it now saves a lot of memory during a login storm.
        session.acknowledge(1)
        gateway.on_session_changed(session)
        if bot:
            gateway.on_bot_session(session)
        with suppress(Exception):  # The task logs its own errors.
            await announced
        await ready_user.send_operator_alerts(runtime, login_data)

    def _attach(self, session: Session) -> asyncio.Future[None]:
        """Attach a session to this connection. Return the task that publishes its presence."""
        gateway = self.gateway
        bot = not session.is_user
        self.reader.limit_bytes = (
            protocol.MAX_BOT_MESSAGE_BYTES if bot else protocol.MAX_USER_MESSAGE_BYTES
        )
        self.protocol.rate_limit = gateway.max_messages * (1 if bot else protocol.USER_RATE_FACTOR)
        self.session = session
        session.coding = self.coding
        session.write = None if self._paused else trace.wrap_writer(session, self.transport.write)
        gateway.by_session[session.id] = self
        is_shown = gateway.hub.detached.pop(session, None) is False and session.present
        session.present = True
        gateway.confirmations.on_attach(session)
        return gateway.hub.presences.attach(session, is_shown=is_shown)

    async def _resume(self, request: Resume) -> None:
        gateway, hub = self.gateway, self.gateway.hub
        caller = await gateway.runtime.tokens.authenticate(request.token)
        if caller is not None:
            await gateway.login_queue.wait_for_turn(self._rank(request, caller))
        if self.transport.is_closing():
            return
        if caller is None:
            self._reject(request.token, protocol.AUTHENTICATION_FAILED)
            return
        if request.session_id is None or request.seq is None:
            self.protocol.restart()
            self.send_control(INVALID_SESSION, b"false")
            return
        if gateway.fetch_session is not None:
            try:
                await gateway.fetch_session(request.session_id, caller.token, request.seq)
            except ApiError:  # This process is stopping, or there is no leader.
                self.request_reconnect()
            tokens = gateway.runtime.tokens
            # The token may have been revoked while the session was in no hub.
            if not tokens.is_cached(caller) and await tokens.authenticate(request.token) is None:
                self._reject(request.token, protocol.AUTHENTICATION_FAILED)
            if self.transport.is_closing():
                return
        session = hub.sessions.get(request.session_id)
        if session is None and gateway.closing:
            self.request_reconnect()  # Another process may have the session.
            return
        if session is None or session.token != caller.token:
            self.protocol.restart()
            self.send_control(INVALID_SESSION, b"false")
            return
        if request.seq > session.sent:
            self.close(protocol.INVALID_SEQ)
            return
        old = gateway.by_session.get(session.id)
        if old is not None:
            old.session = None
            old.abort()
        if not session.resume(request.seq):
            gateway.drop(session)
            self.protocol.restart()
            self.send_control(INVALID_SESSION, b"false")
            return
        announced = self._attach(session)
        focus = hub.focus.sessions.get(session)
        session.push(build_resumed(gateway.runtime, session, focus, gateway.web_client))
        hub.subscriptions.on_resume(session)
        hub.pump.flush(session)
        with suppress(Exception):  # The task logs its own errors.
            await announced


async def _load_login_data(runtime: Runtime, user_id: int, *, bot: bool) -> ReadyData:
    """Load a user's login data, after flushing buffered read states."""
    if bot:
        return await runtime.metadata.ready_data(user_id, bot=True)
    await catch_up(runtime)  # Sending a message marks its channel as read.
    read = partial(runtime.metadata.ready_data, user_id)
    return await runtime.read_states.read_flushed(user_id, read)


def parse_compression(query: Mapping[str, str]) -> Compression:
    """Return the transport compression that a gateway URL asks for."""
    compress = query.get("compress")
    if compress == "zstd-stream":
        return ZstdStream()
    if compress == "deflate-dictionary":
        return PACKED
    return ZLIB_STREAM if compress == "zlib-stream" else PLAIN


def _encode_corrections() -> bytes:
    """Return the field of HELLO that lets a client convert between IDs and times, if needed."""
    if not CORRECTIONS:
        return b""
    rows = (b"[%d,%d,%d]" % (each.since_ms, each.from_ms, each.to_ms) for each in CORRECTIONS)
    return b',"clock_corrections":[%b]' % b",".join(rows)
