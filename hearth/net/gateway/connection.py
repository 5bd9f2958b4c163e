"""The gateway and its sockets. Each socket has a conversation, and a session after IDENTIFY."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

from hearth.actions.bots.refusals import note_refused
from hearth.actions.messages.private import listed
from hearth.actions.people.users import entering_user
from hearth.core.errors import Refused
from hearth.core.events.base import ALL_INTENTS, ALWAYS, CONTENT, EVERYTHING
from hearth.core.models.entering import Entering
from hearth.core.operations import OPERATIONS, Principal
from hearth.net.gateway import conversation, mine, ready, refusals, trace
from hearth.net.gateway.announcing import Announcer
from hearth.net.gateway.audience import in_shard
from hearth.net.gateway.codec import PLAIN, ZLIB, ZLIB_STREAM, Coding, Payload, ZstdStream, control
from hearth.net.gateway.commands import obey
from hearth.net.gateway.conversation import (
    HEARTBEAT_ACK,
    HELLO,
    INVALID_SESSION,
    RECONNECT,
    Beat,
    Close,
    Command,
    Conversation,
    Identify,
    Output,
    Resume,
)
from hearth.net.gateway.framed import Framed
from hearth.net.gateway.frames import Message, close_frame
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.logins import Logins
from hearth.net.gateway.mine import Mine
from hearth.net.gateway.session import DETACHED_S, ONLINE, STALLED_S, Session
from hearth.world.gate import call
from hearth.world.world import World

logger = logging.getLogger(__name__)

HIGH_WATER_BYTES = 16 * 1024
"""Data that may wait in a transport. Above this size, the session holds its events back."""

ABSENT_S = 15.0
"""Time after which the user of a session without a connection is shown as offline."""

SWEEP_S = 0.005
"""Time that a sweep takes in one step of the event loop."""

MAX_CONNECTIONS = 50
"""Maximum connections of one person."""


class Gateway:
    """The gateway at `/gateway`: the hub, and the sockets of its sessions."""

    def __init__(self, world: World, *, scale: float) -> None:
        self.world = world
        self.hub = Hub(world, revoke=self.revoke, invalidate=self.invalidate)
        self.sessions = self.hub.sessions
        self.events = self.hub.events
        self.uses = self.hub.uses
        self.announce = Announcer(world).announce
        self.max_messages = 0
        """Maximum messages of one connection per window."""
        self.max_connections = 0
        """Maximum connections of one person."""
        self.rescale(scale)
        self.logins = Logins()
        self.connections: dict[Connection, None] = {}
        self.of_session: dict[str, Connection] = {}
        self.left: Callable[[str], None] = lambda key: None
        """Called for each connection that is gone, with the key that it was created with."""
        self.person_left: Callable[[int], None] = world.activity.leave
        """Called with a user whose last connection here has closed."""
        self.bot_entered: Callable[[Session], None] = lambda session: None
        """Called with each new session of a bot."""
        self.closing = False
        self.admits = True
        """Whether clients may connect here. Sessions can wait in an owner that admits none."""
        self.has_voice = True
        """Whether the server has a voice gateway."""
        self.fetch: Callable[[str, bytes], Awaitable[None]] | None = None
        """Brings a session here if another process has it, for the hash of its token."""
        self._sweeping: list[Connection | Session] = []
        self._share = 0

    # The end of sessions

    def rescale(self, scale: float) -> None:
        """Set the factor for the limits of new connections."""
        self.max_messages = max(1, int(conversation.SENDS * scale))
        self.max_connections = max(1, int(MAX_CONNECTIONS * scale))

    def revoke(self, session: Session) -> None:
        """Close a session whose token was revoked."""
        connection = self.of_session.get(session.id)
        self.drop(session)
        if connection is not None:
            connection.close(conversation.AUTHENTICATION_FAILED)

    def invalidate(self, session: Session) -> None:
        """End a session, and let its client identify again on the same connection (opcode 9)."""
        connection = self.of_session.get(session.id)
        self.drop(session)
        if connection is not None:
            connection.let_go()
            connection.say(INVALID_SESSION, b"false")

    def drop(self, session: Session) -> None:
        """End a session for good. Its user goes offline with the last session."""
        self.of_session.pop(session.id, None)
        self.hub.voices.leave(session)
        self.hub.voices.forget(session)
        self.hub.end(session)
        self.announce(session, gone=True)

    def release(self, session: Session) -> list[int]:
        """End a session that continues in another process. Return its user's places in voice."""
        connection = self.of_session.pop(session.id, None)
        if connection is not None:
            connection.session = None
            connection.send_away()
        places = self.hub.voices.forget(session)
        self.hub.end(session)
        return places

    def cut(self, connection: "Connection", *, ended: bool) -> None:
        """Detach the session of a connection that closes; end it if its client asked for that."""
        session = connection.session
        if session is None or self.of_session.get(session.id) is not connection:
            return
        del self.of_session[session.id]
        if not self.connected(session.user_id):
            self.person_left(session.user_id)
        if ended:
            self.drop(session)
            return
        excess = self.hub.detach(session, self.world.clock.now())
        if not self.closing:
            for other in excess:
                self.drop(other)

    # Facts about users

    def connected(self, user_id: int) -> int:
        """Return the number of a user's connections."""
        sessions = self.hub.of_user.get(user_id, ())
        return sum(session.id in self.of_session for session in sessions)

    def is_away(self, user_id: int) -> bool:
        """Return whether all clients of a user say that the user is away from the keyboard."""
        return all(session.presence.afk for session in self.hub.of_user.get(user_id, ()))

    def voice_endpoint(self, session: Session) -> str:
        """Return the address of the voice gateway: the one that the client used, with `/voice`."""
        connection = self.of_session.get(session.id)
        if connection is None or not self.has_voice:
            return ""
        return connection.url.partition("://")[2].removesuffix("/gateway") + "/voice"

    # Upkeep

    def sweep(self) -> None:
        """Check a sixteenth of the connections and detached sessions. Call this every second."""
        now = self.world.clock.now()
        for session in list(self.hub.detached):
            if now - session.since > DETACHED_S:
                self.drop(session)
            elif session.present and now - session.since > ABSENT_S:
                self.hub.voices.leave(session)
                self.announce(session, gone=True)
                session.present = False
                # A dead connection closes at the latest this long after its last heartbeat.
                heard = session.since - conversation.PATIENCE_S
                self.world.activity.lose(session.user_id, heard)
        if not self._sweeping:
            self._sweeping = [*self.connections, *self.hub.detached]
            self._share = len(self._sweeping) // 16 + 1
        share = self._sweeping[-self._share :]
        del self._sweeping[-self._share :]
        self._check(share)

    def _check(self, share: "list[Connection | Session]") -> None:
        """Check each of them, in several steps of the event loop if that takes long."""
        now = self.world.clock.now()
        while share:
            each = share.pop()
            if isinstance(each, Connection):
                if each in self.connections:
                    each.check(now)
            elif each in self.hub.detached and not each.trim():
                self.drop(each)
            if self.world.clock.now() - now > SWEEP_S:
                asyncio.get_running_loop().call_soon(self._check, share)
                return

    def send_away(self) -> None:
        """Ask every client to connect again."""
        for connection in list(self.connections):
            connection.send_away()

    def turn_all_away(self) -> None:
        """Ask every client to connect again, also those that come later."""
        self.admits = False
        self.send_away()

    async def close(self) -> None:
        """Ask every client to reconnect, and close all connections. Sessions can be resumed."""
        self.closing = True
        self.send_away()
        for _ in range(50):
            if not self.connections:
                break
            await asyncio.sleep(0.02)
        for connection in list(self.connections):
            connection.abort()


class Connection(Framed):
    """The socket of one client after its upgrade to WebSocket."""

    __slots__ = ("_left", "_progress", "coding", "gateway", "key", "session", "talk", "url", "v9")

    NAME = "gateway"
    UNREADABLE = conversation.DECODE_ERROR
    FAULT = conversation.UNKNOWN_ERROR

    def __init__(
        self,
        gateway: Gateway,
        transport: asyncio.Transport,
        query: Mapping[str, str],
        url: str,
        key: str = "",
        answer: bytes = b"",
    ) -> None:
        """Greet the client. `answer` is sent first: the response to the handshake, if it is due."""
        super().__init__(transport, conversation.PERSON_LIMIT_BYTES)
        self.gateway = gateway
        self.key = key
        self.coding = coding_of(query)
        self.url = url
        self.v9 = query.get("v") == "9"
        now = gateway.world.clock.now()
        self.talk = Conversation(now, sends=gateway.max_messages)
        self.session: Session | None = None
        self._progress = now
        self._left = 0
        transport.set_write_buffer_limits(high=HIGH_WATER_BYTES)
        gateway.connections[self] = None
        hello = b'{"heartbeat_interval":%d}' % int(conversation.HEARTBEAT_S * 1000)
        trace.sent(HELLO, hello, None)
        transport.write(answer + control(HELLO, hello, self.coding, first=True))
        if query.get("v", "10") not in ("9", "10"):
            self.close(conversation.INVALID_VERSION)
        elif query.get("encoding", "json") != "json":
            self.close(conversation.DECODE_ERROR)
        elif gateway.closing or not gateway.admits:
            self.send_away()

    # The transport's side

    def said(self, message: Message) -> None:
        """Handle one message."""
        trace.received(message.data, self.session)
        output = self.talk.receive(message.data, self.gateway.world.clock.now())
        if isinstance(output, Close) and self.session is None:
            self._refuse(refusals.token_in(message.data), output.code)
        else:
            self._act(output)

    def goodbye(self, code: int) -> None:
        """Handle a close frame. The codes 1000 and 1001 also end the session."""
        trace.closed("<", code, self.session)
        self._end(close_frame(code), ended=code in (1000, 1001))

    def connection_lost(self, exc: Exception | None) -> None:
        """Forget the socket. Its session waits to be resumed."""
        self._lost(ended=False)
        self.gateway.connections.pop(self, None)
        self.gateway.left(self.key)

    def pause_writing(self) -> None:
        """Hold events back while the transport is full."""
        self._paused = True
        self._progress = self.gateway.world.clock.now()
        self._left = self.transport.get_write_buffer_size()
        if self.session is not None:
            self.session.write = None

    def resume_writing(self) -> None:
        """Send the events that were held back."""
        self._paused = False
        if self.session is not None:
            self.session.write = trace.writer(self.session, self.transport.write)
            self.session.pump()

    # Messages to the client

    def say(self, op: int, d: bytes) -> None:
        """Send a payload that is no event."""
        if not self.transport.is_closing():
            trace.sent(op, d, self.session)
            self.transport.write(control(op, d, self.coding))

    def close(self, code: int) -> None:
        """Close with a code of the gateway. The session can be resumed."""
        if not self.transport.is_closing():
            trace.closed(">", code, self.session)
            if self.session is not None and not self.session.wants_all:
                refusals.note_close(self.gateway.world, self.session.user_id, code)
            self._end(close_frame(code, conversation.REASONS[code]), ended=False)

    def _refuse(self, token: str | None, code: int) -> None:
        """Close a connection that has no session, and tell the request log of the token's bot."""
        if token is not None and not self.transport.is_closing():
            world = self.gateway.world
            world.tasks.start(refusals.note_log_in(world, token, code), name="request-log")
        self.close(code)

    def send_away(self) -> None:
        """Ask the client to connect again. Its session can be resumed."""
        self.say(RECONNECT, b"null")
        self.close(conversation.UNKNOWN_ERROR)

    def abort(self) -> None:
        """Cut the socket without a close frame."""
        self.transport.abort()

    def let_go(self) -> None:
        """Continue without a session, as after HELLO."""
        self.session = None
        self.talk.restart()

    def check(self, now: float) -> None:
        """Close the connection if its client is silent, and cut it if its client reads nothing."""
        closing = self.transport.is_closing()
        if closing or self._paused:
            left = self.transport.get_write_buffer_size()
            if left < self._left:
                self._left, self._progress = left, now
            elif now - self._progress > STALLED_S:
                logger.info("stalled unsent_bytes=%d", left)
                self.abort()
                return
        if closing:
            return
        output = self.talk.tick(now)
        session = self.session
        if output is not None:
            self._act(output)
        elif session is not None and not session.trim():
            logger.info("overrun session=%s unsent=%d", session.id, session.unsent)
            self.abort()

    def _end(self, goodbye: bytes, *, ended: bool) -> None:
        self.transport.write(goodbye)
        self._lost(ended=ended)
        self._progress = self.gateway.world.clock.now()
        self._left = self.transport.get_write_buffer_size()
        self.transport.close()

    def _lost(self, *, ended: bool) -> None:
        self.gateway.cut(self, ended=ended)
        self.session = None

    def _act(self, output: Output | None) -> None:
        if output is None:
            return
        if isinstance(output, Beat):
            session, seq = self.session, output.seq
            if session is None or seq is None or session.acknowledge(seq):
                self.say(HEARTBEAT_ACK, b"null")
            else:
                self.close(conversation.INVALID_SEQ)
        elif isinstance(output, Close):
            self.close(output.code)
        else:
            self.do(output, self.gateway.world.tasks)

    # Work that takes several steps of the event loop

    async def obey(self, wish: Identify | Resume | Command) -> None:
        """Run what the client asked for."""
        if isinstance(wish, Identify):
            await self._log_in(wish)
        elif isinstance(wish, Resume):
            await self._resume(wish)
        elif self.session is not None and not await self._run(self.session, wish):
            self.close(conversation.DECODE_ERROR)

    async def _run(self, session: Session, command: Command) -> bool:
        endpoint = self.gateway.voice_endpoint(session)
        return await obey(self.gateway.hub, session, command, endpoint)

    async def _log_in(self, wish: Identify) -> None:
        tokens = self.gateway.world.tokens
        await self.gateway.logins.gather()
        who = await tokens.authenticate(wish.token)
        if who is not None:
            async with self.gateway.logins.place(who.user_id):
                # The token may have been revoked during the wait.
                if not tokens.knows(who):
                    who = await tokens.authenticate(wish.token)
                if who is not None and not self.transport.is_closing():
                    await self._identify(wish, who)
        if who is None:
            self._refuse(wish.token, conversation.AUTHENTICATION_FAILED)

    async def _identify(self, wish: Identify, who: Principal) -> None:
        gateway, hub = self.gateway, self.gateway.hub
        world = hub.world
        if gateway.closing:
            self.send_away()
            return
        bot = who.kind == "bot"
        intents = EVERYTHING
        application = None
        if bot:
            if wish.intents is None:
                self._refuse(wish.token, conversation.INVALID_INTENTS)
                return
            application = await world.directory.application_of(who.user_id)
            if application is None or ready.disallowed(wish.intents, application.flags):
                flags = application.flags if application else 0
                refusals.note_intents(world, who.user_id, wish.intents, flags)
                self.close(conversation.DISALLOWED_INTENTS)
                return
            intents = ALWAYS | (wish.intents & ALL_INTENTS)
            if self.v9 and not ready.disallowed(CONTENT, application.flags):
                intents |= CONTENT  # Version 9, which discordgo speaks, has no such intent.
            try:
                shard = wish.shard[0] if wish.shard is not None else 0
                await call(world, OPERATIONS["start_session"], who, {"shard": shard})
            except Refused as refused:
                logger.info("identify refused user=%d code=%d", who.user_id, refused.error.code)
                note_refused(world, who.user_id, "gateway", "identify", refused)
                if not self.transport.is_closing():
                    self.talk.restart()
                    self.say(INVALID_SESSION, b"false")
                return
        elif gateway.connected(who.user_id) >= gateway.max_connections:
            self.close(conversation.TOO_MANY_SESSIONS)
            return
        session = Session(
            hub.make_session_id(),
            who.user_id,
            who.token,
            intents=intents,
            bot=bot,
            shard=wish.shard,
            client=ready.client_of(wish.properties),
        )
        session.large_threshold = wish.large_threshold
        presence = wish.presence or ONLINE
        if wish.compress and self.coding is PLAIN:
            # Libraries also send `compress` beside a transport compression, where it has no effect.
            self.coding = ZLIB
        with hub.arrivals.watch(session) as arrival:
            found = await _entering(world, who.user_id, bot=bot)
            guild_ids = [each for each in found.guild_ids if in_shard(each, wish.shard)]
            homes = await hub.open(session, guild_ids)
            personal: Mine | None = None
            while personal is None or arrival.moved:
                if arrival.moved:
                    arrival.moved = False
                    found = await _entering(world, who.user_id, bot=bot)
                await hub.copies.follow(who.user_id, found.private_ids)
                personal = Mine() if bot else await mine.load(world, who.user_id, homes, found)
            if arrival.revoked:
                self.close(conversation.AUTHENTICATION_FAILED)
            elif gateway.closing:
                # This process gives its sessions away, and must not begin new ones.
                self.send_away()
            if self.transport.is_closing():
                return
            # No await from here to the end, so that no commit is missed or told twice.
            homes = hub.join(session, homes, arrival.joined)
            own = entering_user(world, who.user_id, found)
            private = [] if bot else listed(world, who.user_id, found.private)
            if not bot:
                mine.settle(world, personal, session, presence, arrival.presences)
                hub.audience.online_in_ready.update(personal.online)
        for event in ready.ready(
            world, session, own, homes, wish, application, self.url, personal, private
        ):
            session.push(event)
        if bot and intents & ready.GUILDS:
            for home in homes:
                session.push(ready.guild_create(session, home))
        session.presence = presence
        announced = self._attach(session)
        session.pump()
        # Nobody can resume without READY, which has the session's ID. So READY is not kept until
        # the first heartbeat, which would take much memory if many clients log in at once.
        session.acknowledge(1)
        if bot:
            gateway.bot_entered(session)
        with suppress(Exception):  # It is logged.
            await announced
        await mine.greet_operator(world, found)

    def _attach(self, session: Session) -> asyncio.Task[None]:
        """Write the session's events here; return the task that shows its presence to others."""
        gateway = self.gateway
        bot = not session.wants_all
        self.reader.limit_bytes = (
            conversation.BOT_LIMIT_BYTES if bot else conversation.PERSON_LIMIT_BYTES
        )
        self.session = session
        session.coding = self.coding
        session.write = None if self._paused else trace.writer(session, self.transport.write)
        gateway.of_session[session.id] = self
        gateway.world.activity.enter(session.user_id)
        gateway.hub.detached.pop(session, None)
        session.present = True
        return gateway.announce(session)

    async def _resume(self, wish: Resume) -> None:
        gateway, hub = self.gateway, self.gateway.hub
        who = await gateway.world.tokens.authenticate(wish.token)
        if self.transport.is_closing():
            return
        if who is None:
            self._refuse(wish.token, conversation.AUTHENTICATION_FAILED)
            return
        if wish.session_id is None or wish.seq is None:
            self.talk.restart()
            self.say(INVALID_SESSION, b"false")
            return
        if gateway.fetch is not None:
            try:
                await gateway.fetch(wish.session_id, who.token)
            except Refused:  # This process ends, or there is no owner to ask.
                self.send_away()
            if self.transport.is_closing():
                return
        session = hub.sessions.get(wish.session_id)
        if session is None and gateway.closing:
            self.send_away()  # Another process may have the session.
            return
        if session is None or session.token != who.token:
            self.talk.restart()
            self.say(INVALID_SESSION, b"false")
            return
        if wish.seq > session.sent:
            self.close(conversation.INVALID_SEQ)
            return
        old = gateway.of_session.get(session.id)
        if old is not None:
            old.session = None
            old.abort()
        if not session.resume(wish.seq):
            gateway.drop(session)
            self.talk.restart()
            self.say(INVALID_SESSION, b"false")
            return
        announced = self._attach(session)
        session.push(Payload.of("RESUMED", b'{"_trace":["hearth"]}'))
        hub.subscriptions.returned(session)
        session.pump()
        with suppress(Exception):  # It is logged.
            await announced


async def _entering(world: World, user_id: int, *, bot: bool) -> Entering:
    """Return the stored data of a user who logs in, with read marks that were not saved yet."""
    if bot:
        return await world.directory.entering(user_id, bot=True)
    if world.read_marks.has_unwritten(user_id):
        await world.read_marks.flush()
    return await world.directory.entering(user_id)


def coding_of(query: Mapping[str, str]) -> Coding:
    """Return the transport compression that a gateway URL asks for."""
    asked = query.get("compress")
    if asked == "zstd-stream":
        return ZstdStream()
    return ZLIB_STREAM if asked == "zlib-stream" else PLAIN
