"""The parts of READY that only users get: friends, notes, settings, read states and sessions.

Clients choose the form by `capabilities` in IDENTIFY (discord-userdoccers). Without capabilities,
READY has everything, with each user object in its place.
"""

from contextlib import suppress
from enum import IntEnum
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.alerts import show_alerts
from hearth.actions.users.read_states import build_read_states
from hearth.actions.users.settings import render_notification_settings, settings_from_state
from hearth.core.errors import ApiError
from hearth.core.messages.dms.models import DmChannelObject
from hearth.core.operations import SYSTEM
from hearth.core.threads.access import visible_threads
from hearth.core.users.events import friend_presence
from hearth.core.users.models import PrivateUserObject, user_object
from hearth.core.users.presence import (
    ClientPresence,
    SessionObject,
    SharedPresence,
    session_object,
)
from hearth.core.users.ready import ReadyData
from hearth.core.users.relationships import relationship_object
from hearth.core.users.settings import NotificationSettingsObject, ReadStateObject, UserState
from hearth.net.gateway.session import LazyPayload, Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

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


class ReadyUserData(Struct):
    """A user's READY data, apart from guilds and DMs."""

    personal: UserState = UserState()
    settings: dict[str, Any] = {}
    notifications: list[NotificationSettingsObject] = []
    read_states: list[ReadStateObject] = []
    """The read states of all channels. READY has only those of visible channels."""
    presences: dict[int, SharedPresence | None] = {}
    """The presences of friends, and of the other users of open DMs."""
    sessions: list[SessionObject] = []
    security_alert_id: int = 0
    has_characters: bool = False


async def load_user_data(
    runtime: Runtime, user_id: int, aggregates: list[Aggregate], login_data: ReadyData
) -> ReadyUserData:
    """Read the data for a user's READY that is not in `login_data`."""
    personal = login_data.personal
    ids = {recipient.user_id for dm in login_data.private for recipient in dm.recipients}
    await runtime.load_users(
        ids.union(relationship.other_id for relationship in personal.relationships)
    )
    guild_ids = {aggregate.id for aggregate in aggregates}
    channel_ids = [dm.channel.id for dm in login_data.private]
    for channel_id in channel_ids:
        runtime.log.last_pin_ms(channel_id)  # Fill the cache now, because READY can't pause.
    await runtime.read_states.flush_mentions([*guild_ids, *channel_ids])
    await runtime.presence.load(login_data.watchers)
    return ReadyUserData(
        personal=personal,
        settings=settings_from_state(personal),
        notifications=render_notification_settings(runtime, personal, guild_ids),
        read_states=await build_read_states(runtime, user_id, personal, aggregates, channel_ids),
        security_alert_id=login_data.security_alert_id,
        has_characters=login_data.has_characters,
    )


async def send_operator_alerts(runtime: Runtime, login_data: ReadyData) -> None:
    """Send the server's alerts after READY if the user is an operator."""
    if login_data.account is not None and login_data.account.operator:
        with suppress(ApiError):  # There is no leader now. The next one sends them.
            await dispatch(runtime, show_alerts, SYSTEM, {"user_id": login_data.account.user_id})


def add_live_state(runtime: Runtime, user_data: ReadyUserData, session: Session) -> None:
    """Add the user's current sessions."""
    own = ClientPresence(session.id, session.client, session.presence)
    others = runtime.presence.sessions(session.user_id)
    user_data.sessions = [session_object(presence) for presence in (*others, own)]


def fill_ready(
    d: dict[str, Any],
    runtime: Runtime,
    session: Session,
    aggregates: list[Aggregate],
    user_data: ReadyUserData,
    dms: list[DmChannelObject],
    capabilities: int,
) -> dict[str, Any] | None:
    """Add the data to READY's `d`; return the data of READY_SUPPLEMENTAL if the client wants it."""
    # Clients without capabilities get the versioned form. The reference only describes this form.
    flags = capabilities or VERSIONED
    version = runtime.wall_ms()
    entries = _visible_read_states(session, aggregates, user_data, dms)
    versioned = bool(flags & Capability.VERSIONED_READ_STATES)
    d["read_state"] = _versioned(entries, version, versioned)
    versioned = bool(flags & Capability.VERSIONED_USER_GUILD_SETTINGS)
    d["user_guild_settings"] = _versioned(user_data.notifications, version, versioned)
    d["user_settings"] = user_data.settings
    d["sessions"] = user_data.sessions
    if user_data.security_alert_id:
        d["security_alert_id"] = str(user_data.security_alert_id)
    if user_data.has_characters:
        d["has_characters"] = True
    if runtime.settings.sticker_packs:
        d["has_sticker_packs"] = True
    if not flags & Capability.LAZY_USER_NOTES:
        d["notes"] = {str(note.other_id): note.note for note in user_data.personal.notes}
    friends = [
        friend_presence(user_id, presence)
        for user_id, presence in user_data.presences.items()
        if presence is not None
    ]
    if not flags & Capability.DEDUPE_USER_OBJECTS:
        d["presences"] = friends
        d["relationships"] = [
            relationship_object(relationship, runtime.user(relationship.other_id))
            for relationship in user_data.personal.relationships
        ]
        return None
    merged = _dedupe(d, runtime, user_data, dms, friends)
    if flags & PRIORITIZED != PRIORITIZED:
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


def _visible_read_states(
    session: Session,
    aggregates: list[Aggregate],
    user_data: ReadyUserData,
    dms: list[DmChannelObject],
) -> list[ReadStateObject]:
    """Return the read states of channels whose messages the user can read.

    A mention of everyone also counts for members who cannot read it. In a thread, mentions count
    for its members only. Archived threads have no markers here.
    """
    visible_ids = {dm.id for dm in dms}
    for aggregate in aggregates:
        cohort = session.cohort(aggregate.id)
        if aggregate.visibility is not None and cohort is not None:
            visible_ids.update(map(str, aggregate.visibility.ids(cohort.readable)))
    states = [state for state in user_data.read_states if state.id in visible_ids]
    if len(states) == len(user_data.read_states):
        return states
    others = {
        int(state.id): state for state in user_data.read_states if state.id not in visible_ids
    }
    for snapshot in (aggregate.snapshot for aggregate in aggregates):
        member = None if snapshot is None else snapshot.members.get(session.user_id)
        if snapshot is None or member is None:
            continue
        threads = [snapshot.threads[id] for id in sorted(others.keys() & snapshot.threads.keys())]
        for thread in visible_threads(snapshot, member, threads):
            state = others[thread.channel.id]
            joined = session.user_id in thread.members
            states.append(state if joined else replace(state, mention_count=0))
    return states


def _versioned(entries: list[Any], version: int, versioned: bool) -> Any:
    return {"entries": entries, "partial": False, "version": version} if versioned else entries


def _dedupe(
    d: dict[str, Any],
    runtime: Runtime,
    user_data: ReadyUserData,
    dms: list[DmChannelObject],
    friends: list[dict[str, Any]],
) -> dict[str, Any]:
    """Move all user objects to `users`, and replace them by IDs; return the merged presences.

    Members and presences of guilds move to lists of their own, in the order of `guilds`.
    """
    users: dict[str, Any] = {}
    relationships: list[dict[str, Any]] = []
    for relationship in user_data.personal.relationships:
        user = user_object(runtime.user(relationship.other_id))
        users[user.id] = user
        rendered = msgspec.to_builtins(relationship_object(relationship, None))
        relationships.append({**rendered, "user_id": user.id})
    d["relationships"] = relationships
    d["private_channels"] = msgspec.json.decode(_encode(dms))
    for channel in d["private_channels"]:
        recipients = channel.pop("recipients")
        users.update((recipient["id"], recipient) for recipient in recipients)
        channel["recipient_ids"] = [recipient["id"] for recipient in recipients]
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
        merged_presences.append([_compact_presence(presence) for presence in presences])
    d["merged_members"] = merged_members
    own: PrivateUserObject = d["user"]
    users.pop(own.id, None)
    d["users"] = list(users.values())
    d["presences"] = []
    return {
        "guilds": merged_presences,
        "friends": [_compact_presence(friend) for friend in friends],
    }


def _compact_presence(presence: dict[str, Any]) -> dict[str, Any]:
    names = ("status", "activities", "client_status")
    return {"user_id": presence["user"]["id"], **{name: presence[name] for name in names}}


def supplemental(d: dict[str, Any]) -> LazyPayload:
    """Return READY_SUPPLEMENTAL. `d` is filled before the event is encoded."""
    return LazyPayload(lambda: Payload.from_json("READY_SUPPLEMENTAL", _encode(d)))
