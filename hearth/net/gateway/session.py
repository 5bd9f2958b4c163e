"""A gateway session: its event queue and resume buffer (Discord's "Gateway: Resuming").

A session knows its connection only as a `write` function.
"""

from bisect import bisect_right
from collections.abc import Callable, Hashable, Iterator, Sequence
from copy import copy
from itertools import accumulate, islice
from operator import attrgetter

from hearth.core.empty import EMPTY
from hearth.core.events.base import GUEST_INTENTS
from hearth.core.users.presence import PresencePut, Status
from hearth.core.visibility import VisibilityIndex, message_access, visible_channels
from hearth.net.compression.policy import Spans
from hearth.net.gateway.websocket.codec import (
    PACKED,
    PLAIN,
    Compression,
    Payload,
    encode_frames,
)

MAX_WRITE_BYTES = 16 * 1024
"""Maximum size of one write, and so of the data that waits in a paused connection."""

MAX_LAZY_BYTES = 256 * 1024
"""A flush lets others go first once it has encoded this much of lazy payloads.

Backpressure alone would not stop it, because a fast client never pauses the connection.
"""

_size = attrgetter("size")

MAX_EVENTS = 2048
MAX_BYTES = 4 * 1024 * 1024
"""Maximum events that a session keeps. It ends if more are unsent; old sent events are dropped."""

STALL_TIMEOUT_S = 20.0
"""A connection without write progress for this long is aborted. Its session can resume."""

RESUME_TIMEOUT_S = 300.0
"""How long a detached session can be resumed."""


ONLINE = PresencePut()
"""The presence of a session that has set none. Shared: never change it."""


class LazyPayload:
    """An event that is encoded when it is sent, because it is large: READY, GUILD_CREATE, chunks.

    It has the attributes of a `Payload` that `encode_frames` needs. `steps` do the part of the work
    that is too much for one event loop iteration, before `build` is called.
    """

    __slots__ = ("_is_compressing", "_payload", "_steps", "build")

    def __init__(self, build: Callable[[], Payload], steps: Iterator[None] | None = None) -> None:
        self.build: Callable[[], Payload] | None = build
        self._payload: Payload | None = None
        self._steps = steps
        self._is_compressing = False

    def prepare(self, coding: Compression) -> bool:
        """Do the next step of encoding, and return whether none is left."""
        if self._take_step():
            return False
        if coding is not PACKED and not self._is_compressing:
            self._steps, self._is_compressing = self.payload.prepare_in_steps(coding), True
        return not self._take_step()

    def _take_step(self) -> bool:
        for _ in self._steps or ():
            return True
        self._steps = None
        return False

    @property
    def payload(self) -> Payload:
        """The payload, encoded at the first call."""
        if self._payload is None:
            assert self.build is not None
            while self._take_step():
                pass
            self._payload, self.build = self.build(), None
        return self._payload

    @property
    def plain(self) -> tuple[bytes, bytes]:
        """Head and tail of a plain frame."""
        return self.payload.plain

    @property
    def deflated(self) -> tuple[bytes, bytes] | None:
        """Head and tail of a deflated frame, or None before `deflate`."""
        return self.payload.deflated

    @property
    def secrets(self) -> Spans | None:
        """The secrets in the tail, if they are known."""
        return self.payload.secrets

    def deflate(self) -> tuple[bytes, bytes]:
        """Create head and tail of a deflated frame."""
        return self.payload.deflate()

    def pack(self) -> tuple[bytes, bytes]:
        """Return head and tail for `deflate-dictionary`."""
        return self.payload.pack()

    @property
    def size(self) -> int:
        """The size of a plain frame in bytes, or 0 before the event is encoded."""
        return 0 if self._payload is None or self._steps else self._payload.size


QueuedPayload = Payload | LazyPayload


class Cohort:
    """Sessions that see the same channels and can access the same messages.

    `visible` and `readable` are bit sets over the channels of the `VisibilityIndex`.
    """

    __slots__ = (
        "bots",
        "dirty_round",
        "guild_id",
        "key",
        "queues",
        "readable",
        "roles",
        "sessions",
        "unfocused",
        "user_id",
        "visible",
    )

    def __init__(
        self,
        guild_id: int,
        key: Hashable,
        roles: tuple[int, ...],
        user_id: int,
        visibility: VisibilityIndex,
    ) -> None:
        self.guild_id = guild_id
        self.key = key
        self.roles = roles
        self.user_id = user_id
        self.sessions: dict[Session, None] = {}
        self.bots: dict[Session, None] = EMPTY
        """Those of `sessions` that belong to bots."""
        self.queues: Sequence[list[QueuedPayload]] = ()
        """The `events` lists of users' sessions. Empty until `build_queues` runs."""
        self.unfocused: Cohort | None = None
        """A cached copy without the sessions that have a focus in this guild."""
        self.dirty_round = -1
        """The pump round in which these user sessions were last marked dirty."""
        self.update_visibility(visibility)

    def add(self, session: "Session") -> None:
        self.sessions[session] = None
        if not session.is_user:
            self.bots = self.bots or {}
            self.bots[session] = None
        self.queues, self.unfocused, self.dirty_round = (), None, -1

    def remove(self, session: "Session") -> None:
        self.sessions.pop(session, None)
        self.bots.pop(session, None)
        self.queues, self.unfocused = (), None

    def empty_copy(self) -> "Cohort":
        """Return a copy without sessions."""
        part = copy(self)
        part.sessions, part.bots, part.queues, part.unfocused = {}, EMPTY, (), None
        return part

    def build_queues(self) -> Sequence[list[QueuedPayload]]:
        """Create `queues` and return it."""
        self.queues = [session.events for session in self.sessions if session.is_user]
        return self.queues

    def update_visibility(self, visibility: VisibilityIndex) -> None:
        """Update `visible` and `readable` after a change of channels or roles."""
        self.visible = visible_channels(visibility, self.roles, self.user_id)
        self.readable = message_access(visibility, self.roles, self.user_id, self.visible)


class Session:
    """One client's events, numbered from 1 without gaps.

    `events` is both the queue and the buffer for resuming. Its first event has the number `base +
    1`; the client acknowledged all earlier ones. Events up to `sent` were written to the current
    connection.
    """

    __slots__ = (
        "base",
        "batches_presences",
        "client",
        "coding",
        "cohorts",
        "confirmed_at",
        "confirms",
        "detached_at",
        "dirty",
        "events",
        "id",
        "intents",
        "is_restored",
        "is_silent",
        "is_user",
        "large_threshold",
        "presence",
        "present",
        "saved_status",
        "sent",
        "shard",
        "token",
        "user_id",
        "write",
    )

    def __init__(
        self,
        id: str,
        user_id: int,
        token: bytes,
        *,
        intents: int,
        bot: bool,
        shard: tuple[int, int] | None = None,
        client: str = "",
    ) -> None:
        self.id = id
        self.user_id = user_id
        self.token = token
        self.intents = intents
        self.is_user = not bot
        """Users receive all visible events, and bots only those of their intents."""
        self.is_restored = True
        """Whether the session may have begun in another process."""
        self.shard = shard
        self.client = client
        self.cohorts: tuple[Cohort, ...] = ()
        """One cohort for each guild. A dict would need five times the memory."""
        self.events: list[QueuedPayload] = []
        """Cohorts refer to this list. Never replace it once the session has joined one."""
        self.base = 0
        self.sent = 0
        self.dirty = False
        self.write: Callable[[bytes], None] | None = None
        self.coding: Compression = PLAIN
        self.large_threshold = 50
        """GUILD_CREATE of a guild with more members lists online members only."""
        self.presence = ONLINE
        """The last presence of the session. It is shown again after a resume."""
        self.saved_status: Status | None = None
        """The status in the user's settings, if known. Invisible overrules the client."""
        self.present = False
        """Whether the session counts for its user's presence."""
        self.detached_at = 0.0
        """When the session lost its connection, in monotonic seconds."""
        self.confirms = False
        """Whether the client has offered to confirm its events on request."""
        self.batches_presences = False
        """Whether the client has asked for PRESENCES_UPDATE."""
        self.confirmed_at = 0.0
        """The client is known to have the events before this time, in monotonic seconds."""
        self.is_silent = False
        """Whether leaders were told that the client has failed to confirm."""

    @property
    def is_guest(self) -> bool:
        """Whether the session has a guest's token."""
        return self.intents == GUEST_INTENTS

    @property
    def guilds(self) -> list[int]:
        """The IDs of the session's guilds, in order."""
        return sorted(cohort.guild_id for cohort in self.cohorts)

    def cohort(self, guild_id: int) -> "Cohort | None":
        """Return the session's cohort in a guild, or None."""
        for cohort in self.cohorts:
            if cohort.guild_id == guild_id:
                return cohort
        return None

    @property
    def last(self) -> int:
        """The number of the newest event."""
        return self.base + len(self.events)

    @property
    def unsent(self) -> int:
        """The number of pending events."""
        return self.base + len(self.events) - self.sent

    def push(self, event: QueuedPayload) -> None:
        """Append an event. `flush` writes it."""
        self.events.append(event)

    def flush(self, last: int | None = None) -> bool:
        """Write pending events until the connection pauses, but none after the number `last`.

        Return True if lazy payloads have used up its turn, so that the caller must continue later.
        """
        events = self.events if last is None else self.events[: max(0, last - self.base)]
        lazy_bytes = 0
        while (write := self.write) is not None and (start := self.sent - self.base) < len(events):
            first = events[start]
            is_lazy = isinstance(first, LazyPayload)
            if is_lazy and (lazy_bytes > MAX_LAZY_BYTES or not first.prepare(self.coding)):
                return True
            data, count = encode_frames(events, self.sent + 1, self.coding, MAX_WRITE_BYTES, start)
            self.sent += count
            if is_lazy:
                lazy_bytes += first.size
            write(data)
        return False

    def acknowledge(self, seq: int) -> bool:
        """Drop the events that the client has; return False if `seq` was never sent."""
        if seq > self.sent:
            return False
        if seq > self.base:
            del self.events[: seq - self.base]
            self.base = seq
        return True

    def resume(self, seq: int) -> bool:
        """Continue after `seq` on a new connection; return False if events are missing."""
        if not self.base <= seq <= self.sent:
            return False
        del self.events[: seq - self.base]
        self.base = self.sent = seq
        return True

    def trim(self) -> bool:
        """Drop old events above the limits. Return False if too many are unsent."""
        events = self.events
        if len(events) <= MAX_EVENTS and sum(map(_size, events)) <= MAX_BYTES:
            return True
        # The size of the newest event, of the newest two, and so on.
        sizes = accumulate(map(_size, islice(reversed(events), MAX_EVENTS)))
        drop = len(events) - bisect_right(list(sizes), MAX_BYTES)
        if self.base + drop > self.sent:
            return False
        del events[:drop]
        self.base += drop
        return True
