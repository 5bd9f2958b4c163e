"""The parts of READY that only people get: friends, notes, settings, read markers and sessions.

Clients choose the form by `capabilities` in IDENTIFY (discord-userdoccers). Without capabilities,
READY has everything, with each user object in its place.
"""

from collections.abc import Mapping
from contextlib import suppress
from enum import IntEnum
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.people.acks import unread
from hearth.actions.people.presences import presences_of
from hearth.actions.people.settings import settings_in, shown_notification_settings
from hearth.core.errors import Refused
from hearth.core.events.social import friend_presence
from hearth.core.models.entering import Entering
from hearth.core.models.presence import Presence, PresencePut, SessionObject, Shown, session_object
from hearth.core.models.private import PrivateChannelObject
from hearth.core.models.settings import NotificationSettingsObject, Personal, ReadStateObject
from hearth.core.models.social import relationship_object
from hearth.core.models.users import PrivateUserObject, user_object
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.thread_access import visible_threads
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.session import Deferred, Session
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.world import World

_encode = msgspec.json.Encoder().encode


class Capability(IntEnum):
    """The capabilities that change READY. Others have no effect."""

    LAZY_USER_NOTES = 1 << 0
    VERSIONED_READ_STATES = 1 << 2
    VERSIONED_USER_GUILD_SETTINGS = 1 << 3
    DEDUPE_USER_OBJECTS = 1 << 4
    PRIORITIZED_READY_PAYLOAD = 1 << 5
    """Has an effect only together with DEDUPE_USER_OBJECTS."""


VERSIONED = Capability.VERSIONED_READ_STATES | Capability.VERSIONED_USER_GUILD_SETTINGS
PRIORITIZED = Capability.PRIORITIZED_READY_PAYLOAD | Capability.DEDUPE_USER_OBJECTS


class Mine(Struct):
    """The data for a person's READY, beside guilds and private channels."""

    personal: Personal = Personal()
    settings: dict[str, Any] = {}
    notifications: list[NotificationSettingsObject] = []
    read_states: list[ReadStateObject] = []
    """The read markers of all channels. READY has only those of visible channels."""
    presences: dict[int, Presence | None] = {}
    """The presences of friends, and of the other users of open DMs."""
    sessions: list[SessionObject] = []

    @property
    def online(self) -> list[int]:
        """The users in `presences` who are online."""
        return [user_id for user_id, presence in self.presences.items() if presence is not None]


async def load(world: World, user_id: int, homes: list[Home], found: Entering) -> Mine:
    """Read the data for a person's READY that is not in `found`."""
    personal = found.personal
    ids = {recipient.user_id for each in found.private for recipient in each.recipients}
    await world.load_users(ids.union(each.other_id for each in personal.relationships))
    guild_ids = {home.key for home in homes}
    channel_ids = [each.channel.id for each in found.private]
    return Mine(
        personal=personal,
        settings=settings_in(personal),
        notifications=shown_notification_settings(world, personal, guild_ids),
        read_states=await unread(world, user_id, personal, homes, channel_ids),
        presences=await presences_of(world, found.watchers),
    )


async def greet_operator(world: World, found: Entering) -> None:
    """Let the alerts of the server follow READY, if the person is an operator."""
    if found.account is not None and found.account.operator:
        with suppress(Refused):  # There is no owner now. The next one sends them.
            await call(world, OPERATIONS["show_alerts"], SYSTEM, {"user_id": found.account.user_id})


def settle(
    world: World,
    mine: Mine,
    session: Session,
    presence: PresencePut,
    told: Mapping[int, Presence | None],
) -> None:
    """Add the present sessions, and the presences that changed since `load` began.

    If the user's home is in another process, SESSIONS_REPLACE tells of other sessions later.
    """
    mine.presences.update((i, told[i]) for i in mine.presences.keys() & told.keys())
    home = world.homes.get(session.user_id)
    own = Shown(session.id, session.client, presence)
    others = () if home is None else home.presences
    mine.sessions = [session_object(each) for each in (*others, own)]


def fill(
    d: dict[str, Any],
    world: World,
    session: Session,
    homes: list[Home],
    mine: Mine,
    private: list[PrivateChannelObject],
    capabilities: int,
) -> dict[str, Any] | None:
    """Add the data to READY's `d`; return the data of READY_SUPPLEMENTAL if the client wants it."""
    # Clients without capabilities get the versioned form. The reference only describes this form.
    asked = capabilities or VERSIONED
    version = world.wall_ms()
    entries = _in_sight(session, homes, mine, private)
    versioned = bool(asked & Capability.VERSIONED_READ_STATES)
    d["read_state"] = _versioned(entries, version, versioned)
    versioned = bool(asked & Capability.VERSIONED_USER_GUILD_SETTINGS)
    d["user_guild_settings"] = _versioned(mine.notifications, version, versioned)
    d["user_settings"] = mine.settings
    d["sessions"] = mine.sessions
    if world.settings.sticker_packs:
        d["has_sticker_packs"] = True
    if not asked & Capability.LAZY_USER_NOTES:
        d["notes"] = {str(each.other_id): each.note for each in mine.personal.notes}
    friends = [
        friend_presence(user_id, presence)
        for user_id, presence in mine.presences.items()
        if presence is not None
    ]
    if not asked & Capability.DEDUPE_USER_OBJECTS:
        d["presences"] = friends
        d["relationships"] = [
            relationship_object(each, world.user(each.other_id))
            for each in mine.personal.relationships
        ]
        return None
    merged = _dedupe(d, world, mine, private, friends)
    if asked & PRIORITIZED != PRIORITIZED:
        d["merged_presences"] = merged
        return None
    voice_states = [guild.pop("voice_states", []) for guild in d["guilds"]]
    return {
        "guilds": [
            {"id": guild["id"], "voice_states": states}
            for guild, states in zip(d["guilds"], voice_states, strict=True)
        ],
        "merged_members": [[] for _ in voice_states],
        "merged_presences": merged,
        "lazy_private_channels": [],
        "disclose": [],
    }


def _in_sight(
    session: Session, homes: list[Home], mine: Mine, private: list[PrivateChannelObject]
) -> list[ReadStateObject]:
    """Return the read markers of channels whose messages the person can read.

    A mention of everyone also counts for members who cannot read it. In a thread, mentions
    count for its members only. Archived threads have no markers here.
    """
    seen = {each.id for each in private}
    for home in homes:
        cohort = session.cohort(home.key)
        if home.views is not None and cohort is not None:
            seen.update(map(str, home.views.ids(cohort.messages)))
    found = [each for each in mine.read_states if each.id in seen]
    others = {int(each.id): each for each in mine.read_states if each.id not in seen}
    for snapshot in (home.snapshot for home in homes if others):
        member = None if snapshot is None else snapshot.members.get(session.user_id)
        if snapshot is None or member is None:
            continue
        threads = [snapshot.threads[id] for id in sorted(others.keys() & snapshot.threads.keys())]
        for thread in visible_threads(snapshot, member, threads):
            state = others[thread.channel.id]
            joined = session.user_id in thread.members
            found.append(state if joined else replace(state, mention_count=0))
    return found


def _versioned(entries: list[Any], version: int, versioned: bool) -> Any:
    return {"entries": entries, "partial": False, "version": version} if versioned else entries


def _dedupe(
    d: dict[str, Any],
    world: World,
    mine: Mine,
    private: list[PrivateChannelObject],
    friends: list[dict[str, Any]],
) -> dict[str, Any]:
    """Move all user objects to `users`, and replace them by IDs; return the merged presences.

    Members and presences of guilds move to lists of their own, in the order of `guilds`.
    """
    users: dict[str, Any] = {}
    relationships: list[dict[str, Any]] = []
    for each in mine.personal.relationships:
        user = user_object(world.user(each.other_id))
        users[user.id] = user
        named = msgspec.to_builtins(relationship_object(each, None))
        relationships.append({**named, "user_id": user.id})
    d["relationships"] = relationships
    d["private_channels"] = msgspec.json.decode(_encode(private))
    for channel in d["private_channels"]:
        recipients = channel.pop("recipients")
        users.update((each["id"], each) for each in recipients)
        channel["recipient_ids"] = [each["id"] for each in recipients]
    merged_members: list[list[dict[str, Any]]] = []
    merged_presences: list[list[dict[str, Any]]] = []
    for guild in d["guilds"]:
        members = msgspec.json.decode(_encode(guild.pop("members", [])))
        for member in members:
            user = member.pop("user")
            users[user["id"]] = user
            member["user_id"] = user["id"]
        merged_members.append(members)
        presences = msgspec.json.decode(_encode(guild.pop("presences", [])))
        merged_presences.append([_by_id(each) for each in presences])
    d["merged_members"] = merged_members
    own: PrivateUserObject = d["user"]
    users.pop(own.id, None)
    d["users"] = list(users.values())
    d["presences"] = []
    return {"guilds": merged_presences, "friends": [_by_id(each) for each in friends]}


def _by_id(presence: dict[str, Any]) -> dict[str, Any]:
    names = ("status", "activities", "client_status")
    return {"user_id": presence["user"]["id"], **{name: presence[name] for name in names}}


def supplemental(d: dict[str, Any]) -> Deferred:
    """Return READY_SUPPLEMENTAL. `d` is filled before the event is encoded."""
    return Deferred(lambda: Payload.of("READY_SUPPLEMENTAL", _encode(d)))
