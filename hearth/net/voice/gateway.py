"""Voice gateway state: who is connected to which room, and with which permissions.

It ties together the voice rules (`hearth.core.voice.permissions`), the clients and the media
server, which starts on first use. Commits change participants' permissions immediately.
"""

import asyncio
import hmac
import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress

from hearth.actions.voice.participants import (
    VoiceToken,
    enter_voice,
    leave_voice,
    move_to_afk,
    readmit_voice,
    set_streaming,
)
from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit
from hearth.core.errors import UNKNOWN_VOICE_STATE, ApiError
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import SYSTEM, Handler
from hearth.core.permissions import P, resolve_permissions
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.encryption import EncryptionProblem, must_encrypt
from hearth.core.voice.models import VoiceState
from hearth.core.voice.permissions import media_permissions
from hearth.core.voice.ports import (
    PRIORITY,
    MediaBackend,
    MediaHealth,
    MediaListener,
    MediaPermissions,
    MediaRoute,
    offset_port,
)
from hearth.net.voice.addresses import AddressSource
from hearth.net.voice.dave.problems import EncryptionRequiredError, ProblemReporter
from hearth.net.voice.dave.room import RoomEncryption
from hearth.net.voice.dispatch import call_in_background
from hearth.net.voice.p2p import P2pSignaling
from hearth.net.voice.participants import Participant, ParticipantConnection, ParticipantRegistry
from hearth.net.voice.protocol import (
    CALL_TERMINATED,
    DISCONNECTED,
    GOING_AWAY,
    SESSION_INVALID,
    VoiceClientInfo,
    VoiceIdentify,
    VoiceResume,
)
from hearth.net.voice.room_events import RoomNotifier
from hearth.net.voice.turn import TurnCredentials
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

RESUME_TIMEOUT_S = 15.0
"""How long a participant survives without a socket."""

CONNECT_TIMEOUT_S = 60.0
"""How long a user who joined may take to connect. The token is valid for as long."""

ADOPTION_ATTEMPTS, ADOPTION_DELAY_S = 8, 0.25
"""How often, and how far apart, a cluster node retries a token with an unknown voice state."""

READMIT_DELAY_S = 3.0
"""Time to use a previous leader's token. A second one would abort a library's handshake."""

AFK_CHECK_INTERVAL_S = 5.0

SPEAKING_FLAGS = 7

NO_PERMISSIONS = MediaPermissions(False, False, False, False)


class VoiceGateway:
    """All voice sessions of this process.

    `open_media` starts the media server for the first client. `is_afk` tells whether all clients of
    a user are idle. `turn` has the relays for browsers. `p2p` allows direct connections in calls of
    two, and `stun` lists the servers that browsers may ask for their public address. In a cluster,
    only the rooms of `node` are here, and `wait_synced` waits until the replicas are current.
    """

    def __init__(
        self,
        runtime: Runtime,
        open_media: Callable[[MediaListener], Awaitable[MediaBackend]],
        *,
        is_afk: Callable[[int], bool] = lambda user_id: False,
        scale: float = 1.0,
        turn: TurnCredentials | None = None,
        p2p: bool = False,
        stun: Sequence[str] = (),
        node: str = "",
        wait_synced: Callable[[], Awaitable[object]] | None = None,
        addresses: AddressSource | None = None,
    ) -> None:
        self.runtime = runtime
        self._addresses = addresses
        self.node = node
        self._wait_synced = wait_synced
        self._stale: Set[int] = frozenset()
        self.turn = turn or TurnCredentials((), "")
        self.scale = scale
        self.media: MediaBackend | None = None
        self._open_media = open_media
        self._media_lock = asyncio.Lock()
        self._is_afk = is_afk
        self._participants = ParticipantRegistry()
        self.events = RoomNotifier(
            self._participants,
            runtime.clock.now,
            on_lost=self._on_media_lost,
            on_crashed=self.reconnect,
            on_streaming=self._set_streaming,
            on_plaintext=self._on_plaintext,
        )
        self._encryption: dict[int, RoomEncryption] = {}
        """By channel ID, for each room with participants."""
        self._problems = ProblemReporter(runtime)
        self.p2p = P2pSignaling(runtime, self._participants.in_aggregate, enabled=p2p, stun=stun)
        self._waiting: dict[tuple[int, int], tuple[str, int, float]] = {}
        """Pending connections: (aggregate, user) → (session, channel, deadline)."""
        self._afk_at = 0.0
        self.closing = False
        self.connections: set[ParticipantConnection] = set()
        runtime.change_receivers.append(lambda _, commit: self.p2p.apply_commit(commit))
        runtime.receivers.append(self.receive)
        for aggregate in runtime.aggregates.values():
            # These users were in voice before the server restarted.
            for state in aggregate.snapshot.voice_states.values() if aggregate.snapshot else ():
                self._expect_connection(state)

    @property
    def participants(self) -> Mapping[str, Participant]:
        """All participants by voice session."""
        return self._participants.by_session

    @property
    def aggregate_ids(self) -> Iterable[int]:
        """The guilds and DMs that have participants here."""
        return self._participants.aggregates()

    def host(self, aggregate_ids: Iterable[int]) -> None:
        """Follow aggregates with rooms on this node, to time out users who never connect."""
        for aggregate_id in aggregate_ids:
            if aggregate_id not in self.runtime.aggregates:
                self.runtime.tasks.start(self._follow(aggregate_id), name="voice-replica")

    # Joining and leaving

    async def join(self, request: VoiceIdentify) -> Participant | None:
        """Return a new participant, or None if the token is not valid.

        Raises `EncryptionRequiredError`.
        """
        aggregate_id = request.server_id
        try:
            channel_id = await self._redeem(request)
        except ApiError as exc:
            logger.info(
                "voice connection rejected user=%d code=%d", request.user_id, exc.error.code
            )
            return None
        media = await self._ensure_media()
        if self._wait_synced is not None:
            await self._follow(aggregate_id)
            await self._wait_synced()
        # Never await below: a commit could change the voice state in between.
        aggregate = self.runtime.aggregates.get(aggregate_id)
        snapshot = None if aggregate is None else aggregate.snapshot
        state = None if snapshot is None else snapshot.voice_states.get(request.user_id)
        if (
            snapshot is None
            or state is None
            or state.node != self.node
            or (state.session_id, state.channel_id) != (request.session_id, channel_id)
            or channel_id not in snapshot.channels
        ):
            return None
        old = self._participants.in_aggregate(aggregate_id).get(request.user_id)
        if old is not None:
            self._disconnect(old, SESSION_INVALID)
        channel, user = snapshot.channels[channel_id], self.runtime.user(request.user_id)
        if must_encrypt(channel, is_guest=user.guest) and request.max_dave_protocol_version < 1:
            self._leave(aggregate_id, request.user_id, request.session_id)
            self._problems.report(request.user_id, channel_id, "unsupported")
            raise EncryptionRequiredError(
                self._problems.close_code(request.user_id, "unsupported", is_bot=user.bot)
            )
        permissions, vad = self._resolve_permissions(snapshot, state)
        peer = media.join(state.channel_id, request.user_id, permissions)
        participant = Participant(
            aggregate_id, request, state.channel_id, peer, self.runtime.clock.now()
        )
        participant.permissions, participant.vad = permissions, vad
        participant.is_bot, participant.is_guest = user.bot, user.guest
        self._participants.add(participant)
        if channel_id not in self._encryption:
            self._encryption[channel_id] = RoomEncryption(self, channel, self.runtime.clock.now)
        self.encryption(participant).add(participant)
        self._waiting.pop((aggregate_id, participant.user_id), None)
        self.apply_permissions(participant)
        self.events.broadcast_join(participant)
        return participant

    async def _redeem(self, request: VoiceIdentify) -> int:
        """Return a token's channel. A new leader needs a moment to adopt the voice state."""
        params: dict[str, int | str] = {"home_id": request.server_id}
        token = VoiceToken(request.user_id, request.session_id, request.token)
        retries = ADOPTION_ATTEMPTS if self.node else 0
        while True:
            try:
                return await dispatch(self.runtime, enter_voice, SYSTEM, params, token)
            except ApiError as exc:
                if exc.error is not UNKNOWN_VOICE_STATE or not retries:
                    raise
            retries -= 1
            await asyncio.sleep(ADOPTION_DELAY_S)

    async def _ensure_media(self) -> MediaBackend:
        """Return the media server. The first call starts it. Raises OSError."""
        async with self._media_lock:
            if self.media is None:
                self.media = await self._open_media(self.events)
                self.apply_addresses()
        if self._addresses is not None:
            await self._addresses.wait_ready()
        return self.media

    def select_address(self, participant: Participant, client: VoiceClientInfo) -> tuple[str, int]:
        """Return the IP address and UDP port for opcode 2."""
        bound_port = participant.peer.port
        if self._addresses is None:
            return client.media_ip, bound_port
        host, first_port, _ = self._addresses.select(client)
        index = [process.port for process in self.health()].index(bound_port) if first_port else 0
        return host, offset_port(first_port, index) or bound_port

    def apply_addresses(self) -> None:
        """Advertise the current addresses, and reconnect the bots that have an outdated one.

        Browsers notice a dead path themselves, and get the new addresses with their next offer.
        """
        if self.media is None or self._addresses is None or self.closing:
            return
        self.media.advertise(self._addresses.advertisement)
        for participant in list(self.participants.values()):
            if participant.udp_route is not None and not participant.is_browser:
                client, address = participant.udp_route
                if self.select_address(participant, client) != address:
                    self.reconnect(participant)

    async def probe_routes(self) -> Sequence[MediaRoute]:
        """Return the media routes for a connection test. Raises OSError if startup fails."""
        return await (await self._ensure_media()).probe_routes()

    def introduce(self, participant: Participant) -> None:
        """Introduce a client and its room to each other once it can receive media."""
        self.events.introduce(participant)
        self.encryption(participant).introduce(participant)
        self.p2p.reconcile(participant.aggregate_id)

    def authenticate(self, request: VoiceResume) -> Participant | None:
        """Return the participant that a session ID and token belong to, if any."""
        participant = self.participants.get(request.session_id)
        if participant is None or participant.aggregate_id != request.server_id:
            return None
        if not hmac.compare_digest(participant.token.encode(), request.token.encode()):
            return None
        return participant

    def resume(self, request: VoiceResume) -> Participant | None:
        """Return the participant to resume, or None if the client must re-identify."""
        participant = self.authenticate(request)
        if participant is None:
            return None
        # The client must allow a direct connection again.
        self.p2p.allow(participant, on=False)
        return participant if participant.missed(request.seq_ack) is not None else None

    def hang_up(self, participant: Participant) -> None:
        """End a participant whose client closed its connection. It cannot be resumed."""
        self._remove(participant)
        state = self._state(participant)
        if state is not None:
            # Libraries reconnect with a new token, so the voice state stays for a while.
            now = self.runtime.clock.now()
            key = (participant.aggregate_id, participant.user_id)
            self._waiting.setdefault(
                key, (participant.session_id, state.channel_id, now + RESUME_TIMEOUT_S)
            )

    def _on_media_lost(self, participant: Participant, reason: str) -> None:
        """End the voice state of a user whose media has failed. They must join again."""
        logger.info("media lost user=%d reason=%s", participant.user_id, reason)
        self._leave(participant.aggregate_id, participant.user_id, participant.session_id)

    def reconnect(self, participant: Participant) -> None:
        """Make a client reconnect, for example after its voice process has crashed.

        The voice state stays, and the client gets a new token.
        """
        participant.is_sharing_screen = False
        self.hang_up(participant)
        self._disconnect(participant, DISCONNECTED)
        self._call(
            readmit_voice,
            participant.aggregate_id,
            participant.user_id,
            participant.session_id,
            closing=1,
        )

    def _set_streaming(self, participant: Participant, on: bool) -> None:
        """Record in the voice state whether a user shares a screen."""
        self._call(
            set_streaming,
            participant.aggregate_id,
            participant.user_id,
            participant.session_id,
            on=int(on),
        )

    def _disconnect(self, participant: Participant, code: int) -> None:
        """Remove a user from the room first, then close their socket."""
        self._remove(participant)
        if participant.connection is not None:
            connection, participant.connection = participant.connection, None
            connection.close(code)

    def _remove(self, participant: Participant) -> None:
        """Remove a participant and its peer. Idempotent."""
        if self.participants.get(participant.session_id) is not participant:
            return
        self.events.broadcast_switch(participant)
        # Closing the peer still causes messages about the participant.
        participant.peer.close()
        self._participants.remove(participant)
        if participant.video_connection is not None:
            participant.video_connection.close(SESSION_INVALID)
        self.events.broadcast_leave(participant)
        encryption = self.encryption(participant)
        encryption.remove(participant)
        if not encryption.participants:
            del self._encryption[participant.channel_id]
        self.p2p.reconcile(participant.aggregate_id)
        if participant.is_sharing_screen:
            self._set_streaming(participant, False)

    def _leave(self, aggregate_id: int, user_id: int, session_id: str) -> None:
        self._call(leave_voice, aggregate_id, user_id, session_id)

    def _call(
        self,
        handler: Handler[object],
        aggregate_id: int,
        user_id: int,
        session_id: str,
        **extra: int,
    ) -> None:
        """Call an operation on a voice state. No-op if the connection is outdated."""
        params = {"home_id": aggregate_id, "user_id": user_id, "session_id": session_id}
        call_in_background(self.runtime, handler, **params, node=self.node, **extra)

    # End-to-end encryption

    def encryption(self, participant: Participant) -> RoomEncryption:
        """Return the encryption state of a participant's room."""
        return self._encryption[participant.channel_id]

    def expel(self, participant: Participant, problem: EncryptionProblem) -> None:
        """Remove a participant that cannot encrypt. It may try again unless its fault is proven."""
        user_id = participant.user_id
        self._problems.report(user_id, participant.channel_id, problem)
        self.hang_up(participant)
        self._disconnect(
            participant, self._problems.close_code(user_id, problem, is_bot=participant.is_bot)
        )
        if problem not in ("timeout", "rejected"):
            self._leave(participant.aggregate_id, user_id, participant.session_id)

    def _on_plaintext(self, participant: Participant) -> None:
        if self.encryption(participant).can_encrypt(participant):
            self._problems.report(participant.user_id, participant.channel_id, "plaintext")

    # Permissions

    def receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Apply a commit. New permissions are valid from the next packet on."""
        for entity in commit.save:
            if isinstance(entity, VoiceState):
                self._expect_connection(entity)
        for entity in commit.delete:
            if isinstance(entity, VoiceState):
                self._waiting.pop((entity.home_id, entity.user_id), None)
        participants = self._participants.in_aggregate(commit.aggregate_id)
        if not participants:
            return
        snapshot = None if aggregate is None else aggregate.snapshot
        if snapshot is None:
            self._on_aggregate_lost(commit.aggregate_id)
            return
        changed = [
            entity
            for entity in (*commit.save, *commit.delete)
            if isinstance(entity, VoiceState | Member)
        ]
        # A guest's permissions depend on their host, who may have left the call.
        host_ids = {guest.guest_host_id for guest in snapshot.guests.values()}
        if commit.changes_visibility or any(
            entity.user_id in participants or entity.user_id in host_ids for entity in changed
        ):
            for participant in list(participants.values()):
                self._reconcile(participant, snapshot)
        if changed:
            self.p2p.reconcile(commit.aggregate_id)

    def _on_aggregate_lost(self, aggregate_id: int) -> None:
        """Handle an aggregate that was deleted, or whose replica is out of date."""
        if not self.node:
            self._reconcile_all(aggregate_id)
            return
        for participant in self._participants.in_aggregate(aggregate_id).values():
            participant.permissions = NO_PERMISSIONS
            self.apply_permissions(participant)

        async def load() -> None:
            await self._follow(aggregate_id)
            self._reconcile_all(aggregate_id)

        self.runtime.tasks.start(load(), name="voice-replica")

    async def _follow(self, aggregate_id: int) -> None:
        with suppress(ApiError):
            snapshot = (await self.runtime.load_aggregate(aggregate_id)).snapshot
            for state in snapshot.voice_states.values() if snapshot else ():
                self._expect_connection(state)

    def _reconcile_all(self, aggregate_id: int) -> None:
        aggregate = self.runtime.aggregates.get(aggregate_id)
        for participant in list(self._participants.in_aggregate(aggregate_id).values()):
            if aggregate is None or aggregate.snapshot is None:
                self._disconnect(participant, DISCONNECTED)
            else:
                self._reconcile(participant, aggregate.snapshot)
        self.p2p.reconcile(aggregate_id)

    async def readmit(self, partitions: Set[int]) -> None:
        """Reissue the tokens that a previous leader may never have delivered."""
        pending = {
            key: waiting
            for key, waiting in self._waiting.items()
            if partition_of(key[0]) in partitions
        }
        await asyncio.sleep(READMIT_DELAY_S)
        for key, waiting in pending.items():
            if self._waiting.get(key) is waiting:
                self._call(readmit_voice, *key, waiting[0])

    def set_stale(self, aggregate_ids: Set[int]) -> None:
        """Stop the media of aggregates whose permissions may be outdated, and resume all others."""
        changed, self._stale = self._stale ^ aggregate_ids, aggregate_ids
        for aggregate_id in changed:
            for participant in self._participants.in_aggregate(aggregate_id).values():
                self.apply_permissions(participant)

    def _expect_connection(self, state: VoiceState) -> None:
        """Expect the connection of a user who joined a channel."""
        participant = self.participants.get(state.session_id)
        if state.node != self.node:
            self._waiting.pop((state.home_id, state.user_id), None)
        elif participant is None or participant.channel_id != state.channel_id:
            deadline = self.runtime.clock.now() + CONNECT_TIMEOUT_S
            key = (state.home_id, state.user_id)
            known = self._waiting.get(key)
            if known is None or known[:2] != (state.session_id, state.channel_id):
                self._waiting[key] = (state.session_id, state.channel_id, deadline)

    def _reconcile(self, participant: Participant, snapshot: Snapshot) -> None:
        """Update the permissions of a participant, or end it if its voice state has ended or
        moved.
        """
        if self.participants.get(participant.session_id) is not participant:
            return  # A new encryption mode has removed it.
        state = snapshot.voice_states.get(participant.user_id)
        if state is None or state.session_id != participant.session_id:
            self._disconnect(
                participant, CALL_TERMINATED if snapshot.guild is None else DISCONNECTED
            )
        elif (state.channel_id, state.node) != (participant.channel_id, self.node):
            self._disconnect(participant, DISCONNECTED)
        else:
            participant.permissions, participant.vad = self._resolve_permissions(snapshot, state)
            self.apply_permissions(participant)
            if participant.speaking and not participant.permissions.audio_in:
                self.events.broadcast_speaking(participant, 0)
            self.events.broadcast_priority(participant)
            if channel := snapshot.channels.get(participant.channel_id):
                self.encryption(participant).set_channel(channel)

    def _resolve_permissions(
        self, snapshot: Snapshot, state: VoiceState
    ) -> tuple[MediaPermissions, bool]:
        """Return what a user may do with media, and whether they may use voice activity."""
        wall_ms = self.runtime.wall_ms()
        vad = True
        member = snapshot.members.get(state.user_id)
        channel = snapshot.channels.get(state.channel_id)
        if snapshot.guild is not None and member is not None:
            vad = bool(resolve_permissions(snapshot, member, channel, wall_ms) & P.USE_VAD)
        return MediaPermissions(*media_permissions(snapshot, state, wall_ms)), vad

    def apply_permissions(self, participant: Participant) -> None:
        """Apply permissions. Push-to-talk users are heard only while flagged as speaking."""
        is_stale = participant.aggregate_id in self._stale
        permissions = NO_PERMISSIONS if is_stale else participant.permissions
        if not participant.claims_priority:
            permissions = permissions._replace(priority=False)
        if not participant.vad and not participant.claims_speaking:
            permissions = permissions._replace(audio_in=False)
        frames = self.encryption(participant).status.frames
        participant.peer.set_permissions(permissions._replace(frames=frames))

    def _state(self, participant: Participant) -> VoiceState | None:
        aggregate = self.runtime.aggregates.get(participant.aggregate_id)
        if aggregate is None or aggregate.snapshot is None:
            return None
        state = aggregate.snapshot.voice_states.get(participant.user_id)
        return state if state is not None and state.session_id == participant.session_id else None

    # Client messages

    def set_speaking(self, participant: Participant, speaking: int) -> None:
        """Record whether a user speaks (opcode 5). Priority needs PRIORITY_SPEAKER."""
        speaking &= SPEAKING_FLAGS
        participant.active_at = self.runtime.clock.now()
        participant.claims_speaking = bool(speaking)
        had_priority = participant.has_priority
        participant.claims_priority = bool(speaking & PRIORITY)
        # For browsers, the media server measures the audio level itself.
        if not participant.is_browser or not speaking:
            self.events.broadcast_speaking(participant, speaking)
        self.events.broadcast_priority(participant)
        if not participant.vad or participant.has_priority != had_priority:
            self.apply_permissions(participant)

    def label_streams(self, participant: Participant, kinds: Mapping[str, str]) -> None:
        """Record which sections of a browser's offer are screens (opcode 12)."""
        participant.peer.label_streams(
            {mid: "screen" if kind == "screen" else "video" for mid, kind in kinds.items()}
        )

    # Timers

    def detach(self, participant: Participant, connection: ParticipantConnection) -> None:
        """Record that a participant has lost its socket. The client may resume."""
        if participant.video_connection is connection:
            participant.video_connection = None
            participant.peer.set_lane_open("video", False)
        elif participant.connection is connection:
            participant.peer.set_lane_open("audio", False)
            participant.connection = None
            participant.detached_seq = participant.replay.last
            participant.detached_at = self.runtime.clock.now()
            self.p2p.allow(participant, on=False)
            if participant.claims_priority:
                # The client can no longer say when its priority ends.
                participant.claims_priority = False
                self.events.broadcast_priority(participant)
                self.apply_permissions(participant)

    def sweep(self) -> None:
        """Run due timers. Called each second.

        Users who did not connect or come back leave voice. Idle users move to the AFK channel.
        Rooms are told who watches which screen.
        """
        now = self.runtime.clock.now()
        for (aggregate_id, user_id), (session_id, _, deadline) in list(self._waiting.items()):
            if now >= deadline:
                del self._waiting[aggregate_id, user_id]
                self._leave(aggregate_id, user_id, session_id)
        for participant in list(self.participants.values()):
            if participant.connection is None and now - participant.detached_at > RESUME_TIMEOUT_S:
                self._remove(participant)
                self._leave(participant.aggregate_id, participant.user_id, participant.session_id)
        for participant in self.participants.values():
            if participant.watchers_changed:
                self.events.broadcast_streams(participant)
        if now - self._afk_at >= AFK_CHECK_INTERVAL_S:
            self._afk_at = now
            self._move_idle(now)

    def _move_idle(self, now: float) -> None:
        """Move users to the AFK channel who are silent and whose clients are idle."""
        for aggregate_id, participants in self._participants.aggregates().items():
            aggregate = self.runtime.aggregates.get(aggregate_id)
            guild = (
                None
                if aggregate is None or aggregate.snapshot is None
                else aggregate.snapshot.guild
            )
            if guild is None or guild.afk_channel_id is None:
                continue
            for participant in participants.values():
                silent = now - participant.active_at >= guild.afk_timeout
                if (
                    silent
                    and participant.channel_id != guild.afk_channel_id
                    and self._is_afk(participant.user_id)
                ):
                    call_in_background(
                        self.runtime,
                        move_to_afk,
                        home_id=aggregate_id,
                        user_id=participant.user_id,
                    )

    def health(self) -> Sequence[MediaHealth]:
        """Return the state of each voice process, or nothing before the first client."""
        return () if self.media is None else self.media.health()

    async def close(self) -> None:
        """Disconnect everyone.

        After code 4014 libraries wait until the restarted server tells them where to connect.
        After any other code discord.py calls a gateway that is gone.
        """
        self.closing = True
        for participant in list(self.participants.values()):
            self._disconnect(participant, DISCONNECTED)
        for connection in list(self.connections):
            connection.close(GOING_AWAY)
        if self.media is not None:
            await self.media.close()
