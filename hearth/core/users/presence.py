"""Presence: a user's status and activities, merged over the user's sessions."""

from collections.abc import Iterable
from functools import lru_cache
from sys import intern
from typing import Annotated, Any, Literal, cast, get_args

import msgspec
from msgspec import Meta, Raw, Struct


class Presence(Struct, frozen=True, gc=False, kw_only=True):
    """The presence of an online user as others see it (Discord reference, "Presence update").

    `status` is online, idle or dnd. Offline and invisible users have no `Presence`.
    `activities` is the JSON of the merged list. `clients` maps desktop, mobile or web to a status.
    """

    user_id: int
    status: str
    activities: bytes
    clients: dict[str, str]


class SharedPresence(Struct, frozen=True, gc=False):
    """A `Presence` without its user, as guilds keep it. Many users share one object."""

    status: str
    activities: bytes
    clients: dict[str, str]

    def for_user(self, user_id: int) -> Presence:
        """Return this presence for a specific user."""
        return Presence(
            user_id=user_id, status=self.status, activities=self.activities, clients=self.clients
        )


class PresenceUserObject(Struct, gc=False):
    """The user of a presence, with the ID only."""

    id: str


class PresenceObject(Struct, gc=False, kw_only=True):
    """A member's status and activities."""

    user: PresenceUserObject
    guild_id: str
    status: str
    activities: Raw
    client_status: dict[str, str]


def presence_object(
    user_id: int, presence: Presence | SharedPresence | None, guild_id: int
) -> PresenceObject:
    """Return a member's presence as JSON; None means offline."""
    return PresenceObject(
        user=PresenceUserObject(str(user_id)),
        guild_id=str(guild_id),
        status="offline" if presence is None else presence.status,
        activities=Raw(b"[]" if presence is None else presence.activities),
        client_status={} if presence is None else presence.clients,
    )


Status = Literal["online", "dnd", "idle", "invisible", "offline"]

MAX_ACTIVITIES = 10
"""Maximum activities of a session, and of all sessions of a user together."""

MAX_ACTIVITIES_BYTES = 4096
"""Maximum size of those activities as JSON: every member of the user's guilds receives them."""

MAX_DEPTH = 8
"""Maximum nesting of an activity. Discord's own activities need 3 levels."""


class PresencePut(Struct, kw_only=True):
    """The presence that one session set by opcode 3 or IDENTIFY ("Update presence").

    Read client input with `parse_presence`, which never rejects a presence.
    """

    status: Status = "online"
    since: int | None = None
    activities: Annotated[list[dict[str, Any]], Meta(max_length=MAX_ACTIVITIES)] | None = None
    game: dict[str, Any] | None = None
    """The only activity, in sessions saved by older versions. New ones use `activities`."""
    afk: bool = False

    @property
    def all_activities(self) -> list[dict[str, Any]]:
        """The session's activities."""
        return self.activities or ([self.game] if self.game else [])

    @property
    def is_visible(self) -> bool:
        """Whether others see the session as online."""
        return self.status in _STATUS_PRIORITY


def parse_presence(payload: Any) -> PresencePut | None:
    """Parse a client's presence, or return None if `payload` is not an object.

    Invalid fields get their defaults. Some libraries send such fields by default, so an invalid
    presence must never close the connection.
    """
    if not isinstance(payload, dict):
        return None
    fields = cast("dict[str, Any]", payload)
    status: Any = fields.get("status")
    since: Any = fields.get("since")
    # Before API v8 a single activity was named `game`. Several libraries still send it.
    activities = _parse_activities(fields.get("activities")) or _parse_activities(
        [fields.get("game")]
    )
    return PresencePut(
        status=status if status in get_args(Status) else "online",
        since=since if type(since) is int and _is_storable(since) else None,
        activities=activities or None,
        afk=fields.get("afk") in (True, "true"),
    )


def _parse_activities(payload: Any) -> list[dict[str, Any]]:
    """Return the valid activities of a list, or none if they are too large together."""
    if not isinstance(payload, list):
        return []
    candidates = [activity for activity in cast("list[Any]", payload) if _is_activity(activity)][
        :MAX_ACTIVITIES
    ]
    return candidates if len(msgspec.json.encode(candidates)) <= MAX_ACTIVITIES_BYTES else []


def _is_activity(value: Any) -> bool:
    """Whether `value` is an activity. Libraries send null or an empty name if there is none."""
    if not isinstance(value, dict) or not value:
        return False
    return cast("dict[str, Any]", value).get("name", True) not in (None, "") and _is_storable(value)


def _is_storable(value: Any, depth: int = MAX_DEPTH) -> bool:
    """Whether JSON has no deep nesting and no integer above 64 bits, so that it can be saved."""
    if isinstance(value, dict | list):
        inner = cast("dict[str, Any] | list[Any]", value)
        items = inner.values() if isinstance(inner, dict) else inner
        return depth > 0 and all(_is_storable(item, depth - 1) for item in items)
    return not isinstance(value, int) or -(1 << 63) <= value < 1 << 63


_STATUS_PRIORITY = {"online": 0, "idle": 1, "dnd": 2}
"""The lowest number among a user's sessions is shown, but any session with dnd overrides it."""


class ClientPresence(Struct, frozen=True, gc=False):
    """The presence of one session. `client` is desktop, mobile or web."""

    session_id: str
    client: str
    put: PresencePut
    confirms: bool = False
    """Whether the client answers heartbeat requests, and reports when its user is away."""
    is_silent: bool = False
    """Whether such a client has left a request unanswered, or has no connection."""

    @property
    def may_be_reading(self) -> bool:
        """Whether nothing suggests that the user is away from this client."""
        return not self.put.afk and not self.is_silent


class SessionPresence(Struct, frozen=True, gc=False, array_like=True):
    """A session's presence update. `put` is None when the session ends."""

    user_id: int
    session_id: str
    client: str
    put: PresencePut | None
    quiet: bool = False
    """Suppresses events, for a presence that is restored after a restart."""


class ActivityBatch(Struct):
    """Users of one leader whose activity is reported or looked up."""

    user_ids: list[int]


class ClientInfo(Struct, gc=False, kw_only=True):
    """The client of a session: desktop, mobile or web."""

    client: str
    os: str = "unknown"
    version: int = 0


class SessionObject(Struct, gc=False, kw_only=True):
    """One session of a user, as shown to all sessions of this user."""

    session_id: str
    status: str
    activities: list[dict[str, Any]]
    client_info: ClientInfo


def session_object(session: ClientPresence) -> SessionObject:
    """Return one session as shown to all sessions of its user."""
    put = session.put
    return SessionObject(
        session_id=session.session_id,
        status="invisible" if put.status == "offline" else put.status,
        activities=put.all_activities,
        client_info=ClientInfo(client=session.client),
    )


MAX_PRESENCE_BATCH = 128
"""Maximum changes of presences in one step of the event loop."""


def merge_presences(user_id: int, sessions: Iterable[ClientPresence]) -> Presence | None:
    """Merge the presences of a user's sessions into one; None means offline."""
    visible = [session for session in sessions if session.put.status in _STATUS_PRIORITY]
    if not visible:
        return None
    clients: dict[str, str] = {}
    for session in visible:
        put = session.put
        if _STATUS_PRIORITY[put.status] <= _STATUS_PRIORITY.get(
            clients.get(session.client, "dnd"), 2
        ):
            clients[session.client] = put.status
    statuses = {session.put.status for session in visible}
    status = "dnd" if "dnd" in statuses else min(statuses, key=_STATUS_PRIORITY.__getitem__)
    return Presence(
        user_id=user_id,
        status=status,
        activities=_merge_activities(visible),
        clients=_interned_clients(*next(iter(clients.items()))) if len(clients) == 1 else clients,
    )


NO_ACTIVITIES = b"[]"


def _merge_activities(sessions: Iterable[ClientPresence]) -> bytes:
    """Return the JSON of the distinct activities, without those beyond the limits."""
    activities: list[dict[str, Any]] = []
    encoded = NO_ACTIVITIES
    for session in sessions:
        for activity in session.put.all_activities:
            if len(activities) == MAX_ACTIVITIES or activity in activities:
                continue
            extended = msgspec.json.encode([*activities, activity])
            if len(extended) <= MAX_ACTIVITIES_BYTES:
                activities.append(activity)
                encoded = extended
    return encoded


def intern_presence(presence: Presence | SharedPresence) -> SharedPresence:
    """Return a shareable presence. A separate object would take up to 500 bytes per user."""
    status, activities, clients = presence.status, presence.activities, presence.clients
    if len(clients) != 1:
        return SharedPresence(intern(status), activities, clients)
    ((client, client_status),) = clients.items()
    if activities == NO_ACTIVITIES:
        return _interned_presence(status, client, client_status)
    return SharedPresence(intern(status), activities, _interned_clients(client, client_status))


@lru_cache
def _interned_presence(status: str, client: str, client_status: str) -> SharedPresence:
    return SharedPresence(status, NO_ACTIVITIES, _interned_clients(client, client_status))


@lru_cache
def _interned_clients(client: str, status: str) -> dict[str, str]:
    """Return a shared dict, to save memory. Never change it."""
    return {client: status}
