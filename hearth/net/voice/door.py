"""The voice gateway's state: who is connected to which room, and with which rights.

It connects the rules of voice (`hearth.core.voice`), the clients, and the media server, which is
started for the first client. A commit of a home changes the rights of its people at once.
"""

import asyncio
import hmac
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress

from hearth.actions.voice.seats import VoiceToken
from hearth.core.commits import Commit
from hearth.core.errors import Refused
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.voice import VoiceState
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P, resolve
from hearth.core.ports.voice import Health, May, Media, MediaListener, Route
from hearth.core.visibility import Views
from hearth.core.voice import flags
from hearth.net.voice.asking import ask_later
from hearth.net.voice.conversation import (
    CALL_TERMINATED,
    DISCONNECTED,
    GOING_AWAY,
    SESSION_INVALID,
    Identify,
    Resume,
)
from hearth.net.voice.direct import Direct
from hearth.net.voice.room_events import RoomEvents
from hearth.net.voice.seat import Line, Seat, Seats
from hearth.net.voice.turn import Turn
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

GRACE_S = 15.0
"""How long a seat stays without its socket."""

CONNECT_S = 60.0
"""How long somebody who joined may take to connect. The token is valid for as long."""

AFK_EVERY_S = 5.0

PRIORITY = 4
FLAGS = 7

NOTHING = May(False, False, False, False)


class VoiceDoor:
    """All voice sessions of this process.

    `open_media` starts the media server for the first client. `away` tells whether all clients of
    a user are idle. `turn` has the relays for browsers. `p2p` allows direct connections in calls
    of two, and `stun` lists the servers that browsers may ask for their public address. In a
    cluster, only the rooms of `node` are here, and `level` waits until the copies are current.
    """

    def __init__(
        self,
        world: World,
        open_media: Callable[[MediaListener], Awaitable[Media]],
        *,
        away: Callable[[int], bool] = lambda user_id: False,
        scale: float = 1.0,
        turn: Turn | None = None,
        p2p: bool = False,
        stun: Sequence[str] = (),
        node: str = "",
        level: Callable[[], Awaitable[object]] | None = None,
    ) -> None:
        self.world = world
        self.node = node
        self._level = level
        self._trusted = True
        self.turn = turn or Turn((), "")
        self.scale = scale
        self.media: Media | None = None
        self._open_media = open_media
        self._opening = asyncio.Lock()
        self._away = away
        self._seats = Seats()
        self.events = RoomEvents(
            self._seats,
            world.clock.now,
            lost=self._lost,
            crashed=self._crashed,
            streaming=self._streams,
        )
        self.direct = Direct(world, self._seats.in_home, on=p2p, stun=stun)
        self._waiting: dict[tuple[int, int], tuple[str, int, float]] = {}
        """Home and user of people who must still connect → session, channel, and deadline."""
        self._afk_at = 0.0
        self.closing = False
        self.lines: set[Line] = set()
        world.receivers.append(self.receive)
        for home in world.homes.values():
            # These people were in voice before the server restarted.
            for state in home.snapshot.voice_states.values() if home.snapshot else ():
                self._joined(state)

    @property
    def seats(self) -> Mapping[str, Seat]:
        """All seats by voice session."""
        return self._seats.by_session

    # Joining and leaving

    async def enter(self, wish: Identify) -> Seat | None:
        """Return a new seat, or None if the token is not valid."""
        home_id = wish.server_id
        at: dict[str, int | str] = {"home_id": home_id}
        token = VoiceToken(wish.user_id, wish.session_id, wish.token)
        try:
            reply = await call(self.world, OPERATIONS["enter_voice"], SYSTEM, at, token)
        except Refused as refused:
            logger.info("voice refused user=%d code=%d", wish.user_id, refused.error.code)
            return None
        media = await self._opened()
        if self._level is not None:
            await self._follow(home_id)
            await self._level()
        # Never await below: a commit could change the voice state in between.
        home = self.world.homes.get(home_id)
        snapshot = None if home is None else home.snapshot
        state = None if snapshot is None else snapshot.voice_states.get(wish.user_id)
        if (
            snapshot is None
            or state is None
            or state.node != self.node
            or (state.session_id, state.channel_id) != (wish.session_id, reply.value)
        ):
            return None
        old = self._seats.in_home(home_id).get(wish.user_id)
        if old is not None:
            self._disconnect(old, SESSION_INVALID)
        may, vad = self._rights(snapshot, state)
        peer = media.join(state.channel_id, wish.user_id, may)
        seat = Seat(home_id, wish, state.channel_id, peer, self.world.clock.now())
        seat.may, seat.vad = may, vad
        self._seats.add(seat)
        self._waiting.pop((home_id, seat.user_id), None)
        self._allow(seat)
        self.events.joined(seat)
        return seat

    async def _opened(self) -> Media:
        """Return the media server. The first call starts it. Raises OSError."""
        async with self._opening:
            if self.media is None:
                self.media = await self._open_media(self.events)
            return self.media

    async def check(self) -> Sequence[Route]:
        """Return the ways to the media server, to be tested. Raises OSError if it cannot start."""
        return await (await self._opened()).check()

    def introduce(self, seat: Seat) -> None:
        """Tell a client that can receive media about the room, and tell the room about it."""
        self.events.introduce(seat)
        self.direct.settle(seat.home_id)

    def resume(self, wish: Resume) -> Seat | None:
        """Return the seat that a client continues, or None if it must identify again."""
        seat = self.seats.get(wish.session_id)
        if seat is None or seat.home_id != wish.server_id:
            return None
        if not hmac.compare_digest(seat.token.encode(), wish.token.encode()):
            return None
        # The client must allow a direct connection again.
        self.direct.allow(seat, on=False)
        return seat if seat.missed(wish.seq_ack) is not None else None

    def hang_up(self, seat: Seat) -> None:
        """End a seat whose client closed its connection. It cannot be resumed."""
        self._forget(seat)
        state = self._state(seat)
        if state is not None:
            # Libraries connect again with a new token, so the voice state stays for a while.
            now = self.world.clock.now()
            key = (seat.home_id, seat.user_id)
            self._waiting.setdefault(key, (seat.session_id, state.channel_id, now + GRACE_S))

    def _lost(self, seat: Seat, why: str) -> None:
        """End the voice state of somebody whose media has failed. They must join again."""
        logger.info("media lost user=%d why=%s", seat.user_id, why)
        self._leave(seat.home_id, seat.user_id, seat.session_id)

    def _crashed(self, seat: Seat) -> None:
        """Let somebody reconnect whose voice process crashed.

        The voice state stays, and the client gets a new token.
        """
        seat.screen = False
        self.hang_up(seat)
        self._dismiss(seat)
        self._ask("readmit_voice", seat.home_id, seat.user_id, seat.session_id)

    def _streams(self, seat: Seat, on: bool) -> None:
        """Note in the voice state whether somebody shares a screen."""
        self._ask("set_streaming", seat.home_id, seat.user_id, seat.session_id, on=int(on))

    def _disconnect(self, seat: Seat, code: int) -> None:
        """Remove somebody from the room first, then close their socket."""
        self._forget(seat)
        if seat.line is not None:
            line, seat.line = seat.line, None
            line.close(code)

    def _dismiss(self, seat: Seat) -> None:
        """Remove somebody from the room who gets a new token, and close their socket."""
        # In a cluster, the node that forwards the socket delays the close code.
        if seat.browser or self.node or seat.line is None:
            self._disconnect(seat, DISCONNECTED)
            return
        self._forget(seat)
        line, seat.line = seat.line, None
        line.dismiss()

    def _forget(self, seat: Seat) -> None:
        """Remove a seat and its peer. It may be called again."""
        if self.seats.get(seat.session_id) is not seat:
            return
        # Closing the peer still causes messages about the seat.
        seat.peer.close()
        self._seats.remove(seat)
        self.events.left(seat)
        self.direct.settle(seat.home_id)
        if seat.screen:
            self._streams(seat, False)

    def _leave(self, home_id: int, user_id: int, session_id: str) -> None:
        self._ask("leave_voice", home_id, user_id, session_id)

    def _ask(self, name: str, home_id: int, user_id: int, session_id: str, **more: int) -> None:
        """Call an operation on a voice state. It does nothing if the connection is not current."""
        at = {"home_id": home_id, "user_id": user_id, "session_id": session_id}
        ask_later(self.world, name, **at, node=self.node, **more)

    # Rights

    def receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        """Apply a commit. New rights are valid from the next packet on."""
        for noun in commit.save:
            if isinstance(noun, VoiceState):
                self._joined(noun)
        for noun in commit.delete:
            if isinstance(noun, VoiceState):
                self._waiting.pop((noun.home_id, noun.user_id), None)
        self.direct.learn(commit)
        seats = self._seats.in_home(commit.home)
        if not seats:
            return
        snapshot = None if home is None else home.snapshot
        if snapshot is None:
            self._lose(commit.home)
            return
        voices = [
            noun for noun in (*commit.save, *commit.delete) if isinstance(noun, VoiceState | Member)
        ]
        if commit.moves_sight or any(noun.user_id in seats for noun in voices):
            for seat in list(seats.values()):
                self._settle(seat, snapshot)
        if voices:
            self.direct.settle(commit.home)

    def _lose(self, home_id: int) -> None:
        """Handle a home that was deleted, or whose copy is out of date."""
        if not self.node:
            self._review(home_id)
            return
        for seat in self._seats.in_home(home_id).values():
            seat.may = NOTHING
            self._allow(seat)

        async def load() -> None:
            await self._follow(home_id)
            self._review(home_id)

        self.world.tasks.start(load(), name="voice-home")

    async def _follow(self, home_id: int) -> None:
        with suppress(Refused):
            await self.world.home(home_id)

    def _review(self, home_id: int) -> None:
        home = self.world.homes.get(home_id)
        for seat in list(self._seats.in_home(home_id).values()):
            if home is None or home.snapshot is None:
                self._disconnect(seat, DISCONNECTED)
            else:
                self._settle(seat, home.snapshot)
        self.direct.settle(home_id)

    def readmit(self) -> None:
        """Send new tokens to people who must still connect. A new owner knows no older ones."""
        for (home_id, user_id), (session_id, _, _) in self._waiting.items():
            self._ask("readmit_voice", home_id, user_id, session_id)

    def trust(self, trusted: bool) -> None:
        """Say whether the rights in this process are current. If not, nothing is forwarded."""
        if trusted != self._trusted:
            self._trusted = trusted
            for seat in self.seats.values():
                self._allow(seat)

    def _joined(self, state: VoiceState) -> None:
        """Expect the connection of somebody who joined a channel."""
        seat = self.seats.get(state.session_id)
        if state.node != self.node:
            self._waiting.pop((state.home_id, state.user_id), None)
        elif seat is None or seat.channel_id != state.channel_id:
            until = self.world.clock.now() + CONNECT_S
            key = (state.home_id, state.user_id)
            known = self._waiting.get(key)
            if known is None or known[:2] != (state.session_id, state.channel_id):
                self._waiting[key] = (state.session_id, state.channel_id, until)

    def _settle(self, seat: Seat, snapshot: Snapshot) -> None:
        """Update the rights of a seat, or end it if its voice state has ended or moved."""
        state = snapshot.voice_states.get(seat.user_id)
        if state is None or state.session_id != seat.session_id:
            self._disconnect(seat, CALL_TERMINATED if snapshot.guild is None else DISCONNECTED)
        elif (state.channel_id, state.node) != (seat.channel_id, self.node):
            self._dismiss(seat)
        else:
            seat.may, seat.vad = self._rights(snapshot, state)
            self._allow(seat)
            if seat.speaking and not seat.may.audio_in:
                self.events.spoke(seat, 0)

    def _rights(self, snapshot: Snapshot, state: VoiceState) -> tuple[May, bool]:
        """Return what somebody may do with media, and whether they may use voice activity."""
        wall_ms = self.world.wall_ms()
        vad = True
        member = snapshot.members.get(state.user_id)
        channel = snapshot.channels.get(state.channel_id)
        if snapshot.guild is not None and member is not None:
            vad = bool(resolve(snapshot, member, channel, wall_ms) & P.USE_VAD)
        return May(*flags(snapshot, state, wall_ms)), vad

    def _allow(self, seat: Seat) -> None:
        """Apply the rights. Without voice activity, people are heard while their client says so."""
        may = seat.may if self._trusted else NOTHING
        if not seat.vad and not seat.says:
            may = may._replace(audio_in=False)
        seat.peer.allow(may)

    def _state(self, seat: Seat) -> VoiceState | None:
        home = self.world.homes.get(seat.home_id)
        if home is None or home.snapshot is None:
            return None
        state = home.snapshot.voice_states.get(seat.user_id)
        return state if state is not None and state.session_id == seat.session_id else None

    # Messages of clients

    def speak(self, seat: Seat, said: int) -> None:
        """Note whether somebody speaks (opcode 5). Priority needs PRIORITY_SPEAKER."""
        said &= FLAGS if seat.may.priority else FLAGS & ~PRIORITY
        seat.active_at = self.world.clock.now()
        seat.says = bool(said)
        # The media server measures the loudness of browsers itself.
        if not seat.browser or not said:
            self.events.spoke(seat, said)
        if not seat.vad:
            self._allow(seat)

    def show(self, seat: Seat, kinds: Mapping[str, str]) -> None:
        """Note which sections of a browser's offer are screens (opcode 12)."""
        seat.peer.label(
            {mid: "screen" if kind == "screen" else "video" for mid, kind in kinds.items()}
        )

    # Time

    def detach(self, seat: Seat, line: Line) -> None:
        """Note that a seat has lost its socket. The client may resume."""
        if seat.line is line:
            seat.line = None
            seat.detached_seq = seat.sent.last
            seat.since = self.world.clock.now()
            self.direct.allow(seat, on=False)

    def sweep(self) -> None:
        """Do what is due. Called each second.

        People who did not connect or come back leave voice. Idle people move to the AFK channel.
        Rooms are told who watches which screen.
        """
        now = self.world.clock.now()
        for (home_id, user_id), (session_id, _, until) in list(self._waiting.items()):
            if now >= until:
                del self._waiting[home_id, user_id]
                self._leave(home_id, user_id, session_id)
        for seat in list(self.seats.values()):
            if seat.line is None and now - seat.since > GRACE_S:
                self._forget(seat)
                self._leave(seat.home_id, seat.user_id, seat.session_id)
        for seat in self.seats.values():
            if seat.watchers_changed:
                self.events.tell_streams(seat)
        if now - self._afk_at >= AFK_EVERY_S:
            self._afk_at = now
            self._move_idle(now)

    def _move_idle(self, now: float) -> None:
        """Move people to the AFK channel who are silent and whose clients are idle."""
        for home_id, seats in self._seats.homes().items():
            home = self.world.homes.get(home_id)
            guild = None if home is None or home.snapshot is None else home.snapshot.guild
            if guild is None or guild.afk_channel_id is None:
                continue
            for seat in seats.values():
                silent = now - seat.active_at >= guild.afk_timeout
                if silent and seat.channel_id != guild.afk_channel_id and self._away(seat.user_id):
                    ask_later(self.world, "move_to_afk", home_id=home_id, user_id=seat.user_id)

    def health(self) -> Sequence[Health]:
        """Return the state of each voice process, or nothing before the first client."""
        return () if self.media is None else self.media.health()

    async def close(self) -> None:
        """Disconnect everyone.

        After code 4014 libraries wait until the restarted server tells them where to connect.
        After any other code discord.py calls a gateway that is gone.
        """
        self.closing = True
        for seat in list(self.seats.values()):
            self._disconnect(seat, DISCONNECTED)
        for line in list(self.lines):
            line.close(GOING_AWAY)
        if self.media is not None:
            await self.media.close()
