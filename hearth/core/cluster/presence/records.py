"""Session records, the topics under which they are published, and the messages that carry them.

A row's topics are the IDs of its user and of the user's guilds. A process watches a user's ID, or
a topic from one of the functions below.
"""

from collections.abc import Collection, Iterable, Sequence
from functools import lru_cache
from operator import attrgetter
from sys import intern

from msgspec import Struct
from msgspec.structs import force_setattr

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.users.presence import (
    ClientPresence,
    PresencePut,
    SharedPresence,
    intern_presence,
    merge_presences,
)

DEFAULT_PUT = PresencePut()

HISTORY_S = 60.0
"""How long a session's end stays published. That outlasts the records of its earlier workers."""

_ABOVE_IDS = ((1 << 63) // PARTITIONS + 1) * PARTITIONS
"""Adding this to an ID keeps its partition."""


def topic_partition(topic: int) -> int:
    """Return the partition that determines a topic's home."""
    return abs(topic) % PARTITIONS


def partition_topic(id: int) -> int:
    """Return the topic that includes all users and guilds in the partition of an ID."""
    return _ABOVE_IDS + id % PARTITIONS


def view_topic(guild_id: int) -> int:
    """Return the topic with only what a guild's members see of each other. It is negative."""
    return -guild_id


def signal_topic(guild_id: int) -> int:
    """Return the topic that only tells that a guild's member lists have changed."""
    return _ABOVE_IDS + PARTITIONS + guild_id


class PresenceRecord(Struct, frozen=True, gc=False, array_like=True):
    """A gateway session, as one process sees it."""

    session_id: str
    claim: int
    """Orders a user's records. If a session has moved, its highest one counts."""
    client: str
    put: PresencePut | None
    """None stands for the default, which most sessions have."""
    bot: bool = False
    disconnected_ms: int = 0
    ended: bool = False
    last_seen_ms: int = 0
    """Set if the session ended because its client dropped without closing."""
    confirms: bool = False
    silent_ms: int = 0
    """Set once a client fails to confirm: how long ago it last did. A duration ignores skew."""

    def __post_init__(self) -> None:
        # A large cluster holds about twenty copies of each record.
        force_setattr(self, "client", intern(self.client))

    @property
    def presence(self) -> ClientPresence:
        """The session's share of its user's presence."""
        put = self.put or DEFAULT_PUT
        is_silent = self.confirms and bool(self.silent_ms or self.disconnected_ms)
        return ClientPresence(self.session_id, self.client, put, self.confirms, is_silent)


class Row(Struct, frozen=True, gc=False, array_like=True, tag=0):
    """A user's sessions in one process, their `origin`. As a message, it adds to earlier topics."""

    user_id: int
    origin: int
    topics: Collection[int]
    version: int
    records: tuple[PresenceRecord, ...]
    changed_ms: int = 0
    """When the origin last changed what others see of the user."""
    quiet: bool = False
    """Suppresses events, for a presence that is restored after a restart."""


class Withdrawal(Struct, frozen=True, gc=False, array_like=True, tag=1):
    """Removes a row from some topics."""

    user_id: int
    origin: int
    topics: Collection[int]
    quiet: bool = False
    """Suppresses events. Someone who leaves a guild has not gone offline."""


class Watch(Struct, frozen=True, gc=False, array_like=True, tag=2):
    """Asks for a topic's content and changes. With `user_id`, it asks for one member of a view."""

    topic: int
    user_id: int = 0


class Unwatch(Struct, frozen=True, gc=False, array_like=True, tag=3):
    """Ends a `Watch`."""

    topic: int


class Signal(Struct, frozen=True, gc=False, array_like=True, tag=4):
    """Reaches the watchers of a `signal_topic`, or asks a user's clients for a confirmation."""

    topic: int


class Departure(Struct, frozen=True, gc=False, array_like=True, tag=5):
    """Ends a process's watches in some or all partitions, and its rows after `grace_s`."""

    grace_s: float
    partitions: frozenset[int] | None = None


class ViewUpdate(Struct, frozen=True, gc=False, array_like=True, tag=6):
    """A member's new presence in a `view_topic`."""

    topic: int
    user_id: int
    presence: SharedPresence | None
    quiet: bool = False
    bot: bool = False


class TopicContent(Struct, frozen=True, array_like=True, tag=7):
    """The response to a `Watch`."""

    topic: int
    retry_s: float
    """If not 0, the home is new and may lack rows: remove nothing, and ask again after this."""
    history_s: float
    """How far back the times of change are complete."""
    rows: list[Row] = []
    presences: dict[int, SharedPresence | None] = {}
    """Replaces `rows` in a view."""
    changed_ms: dict[int, int] = {}
    bots: set[int] = set()


Request = Row | Withdrawal | Watch | Unwatch | Signal
Delivery = Row | Withdrawal | Signal | ViewUpdate | TopicContent


class RelayNotice(Struct, array_like=True):
    """A relay's message to a process."""

    deliveries: list[Delivery] = []
    resend: set[int] = set()
    """Partitions whose home no longer has the process's rows and watches."""
    people: int = 0
    """The users with a session on any node, excluding bots."""
    skew_s: int = 0
    """The largest difference between this node's clock and another's."""


def live_sessions(rows: Sequence[Row]) -> list[PresenceRecord]:
    """Return a user's current sessions, the last one to change last."""
    if not rows:
        return []
    records: Iterable[PresenceRecord] = rows[0].records
    if len(rows) > 1 or len(rows[0].records) > 1:
        ordered = sorted((r for row in rows for r in row.records), key=_order)
        records = sorted({record.session_id: record for record in ordered}.values(), key=_order)
    return [record for record in records if not record.ended]


_order = attrgetter("claim", "session_id", "ended")


def appearance(sessions: Sequence[PresenceRecord]) -> SharedPresence | None:
    """Return what others see of a user with these live sessions."""
    if len(sessions) == 1 and sessions[0].put is None:
        return _default_appearance(sessions[0].client)
    return _merge([session.presence for session in sessions]) if sessions else None


@lru_cache
def _default_appearance(client: str) -> SharedPresence | None:
    return _merge([ClientPresence("", client, DEFAULT_PUT)])


def _merge(sessions: list[ClientPresence]) -> SharedPresence | None:
    presence = merge_presences(0, sessions)
    return presence and intern_presence(presence)
