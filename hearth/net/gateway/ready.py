"""Events for one session: READY, GUILD_CREATE, and the answers to its commands.

(Discord topic "Gateway events": Ready, Guild Create, Guild Members Chunk, Rate Limited.)
"""

from typing import Any

import msgspec
from msgspec import Struct

from hearth.actions.people.gateway import MembersAsked, RequestGuildMembers, nonce_of
from hearth.actions.people.sessions import id_hash
from hearth.core.errors import Refused
from hearth.core.events.base import Intent
from hearth.core.models.applications import PRIVILEGED
from hearth.core.models.members import member_object
from hearth.core.models.presence import presence_object
from hearth.core.models.private import PrivateChannelObject
from hearth.core.models.users import Application, PrivateUserObject
from hearth.core.models.voice import voice_state_object
from hearth.core.wire import timestamp
from hearth.net.gateway import mine
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.common import common_parts
from hearth.net.gateway.conversation import Identify
from hearth.net.gateway.followed import LARGE
from hearth.net.gateway.mine import Mine
from hearth.net.gateway.session import Deferred, Session
from hearth.net.gateway.threads import first_threads
from hearth.world.home import Home
from hearth.world.world import World

GUILDS = int(Intent.GUILDS)
MEMBERS = int(Intent.GUILD_MEMBERS)
PRESENCES = int(Intent.GUILD_PRESENCES)
VOICE_STATES = int(Intent.GUILD_VOICE_STATES)
CHUNK = 1000
"""Maximum members in one GUILD_MEMBERS_CHUNK."""

_ALLOWING = {Intent[name]: pair for name, pair in PRIVILEGED.items()}
"""The application flags that allow a privileged intent. One of two is enough."""

_encode = msgspec.json.Encoder().encode


def disallowed(intents: int, flags: int) -> bool:
    """Return whether a bot asks for a privileged intent without the flag for it."""
    return any(intents & intent and not flags & flag for intent, flag in _ALLOWING.items())


def client_of(properties: dict[str, Any]) -> str:
    """Return the type of a client by its properties in IDENTIFY: desktop, mobile or web."""
    browser = str(properties.get("browser") or properties.get("$browser") or "").lower()
    if "ios" in browser or "android" in browser:
        return "mobile"
    return "desktop" if browser in ("discord client", "hearth desktop") else "web"


def ready(
    world: World,
    session: Session,
    own: PrivateUserObject,
    homes: list[Home],
    wish: Identify,
    application: Application | None,
    url: str,
    found: Mine,
    private: list[PrivateChannelObject],
) -> list[Deferred]:
    """Return the READY of a session. For people it has complete guilds, for bots only their IDs.

    READY_SUPPLEMENTAL follows if a person's client wants it.
    """
    beside: dict[str, Any] = {}

    def make() -> Payload:
        d: dict[str, Any] = {
            "v": 10,
            "user": own,
            "guilds": [{"id": str(home.key), "unavailable": True} for home in homes]
            if application
            else [guild_object_for(session, home) for home in homes],
            "session_id": session.id,
            "resume_gateway_url": url,
            "private_channels": private,
            "relationships": [],
            "presences": [],
            "user_settings": {},
            "_trace": ["hearth"],
            "session_type": "normal",
            "auth_session_id_hash": id_hash(session.token),
            "geo_ordered_rtc_regions": [],
            "guild_join_requests": [],
        }
        if session.shard is not None:
            d["shard"] = session.shard
        if application is not None:
            d["application"] = {"id": str(application.id), "flags": application.flags}
        else:
            more = mine.fill(d, world, session, homes, found, private, wish.capabilities)
            beside.update(more or {})
        return Payload.of("READY", _encode(d))

    prioritized = wish.capabilities & mine.PRIORITIZED == mine.PRIORITIZED
    if application is None and prioritized:
        return [Deferred(make), mine.supplemental(beside)]
    return [Deferred(make)]


def guild_create(session: Session, home: Home, *, joined: bool = False) -> Deferred:
    """Return GUILD_CREATE with the visible channels. A guild just `joined` has no `unavailable`."""

    def make() -> Payload:
        d = guild_object_for(session, home)
        if not joined:
            d["unavailable"] = False
        return Payload.of("GUILD_CREATE", _encode(d))

    return Deferred(make)


def guild_object_for(session: Session, home: Home) -> dict[str, Any]:
    """Return a guild with its visible channels, members and presences."""
    snapshot = home.snapshot
    cohort = session.cohort(home.key)
    if snapshot is None or home.views is None or cohort is None:
        return {"id": str(home.key), "unavailable": True}
    own = snapshot.members[session.user_id]
    bot = not session.wants_all
    large = len(snapshot.members) > max(50, min(session.large_threshold, 250))
    with_presences = bool(session.intents & PRESENCES)
    if not bot:
        everybody = len(snapshot.members) <= LARGE
        with_presences = everybody
    else:
        everybody = not large and with_presences
    if everybody:
        members = list(snapshot.members.values())
    elif bot and with_presences:
        members = [
            member
            for member in snapshot.members.values()
            if member.user_id in snapshot.presences or member.roles or member.nick
        ]
        if own not in members:
            members.append(own)
    else:
        members = [own]
    if not everybody and bot and session.intents & VOICE_STATES:
        # People in visible voice channels are always shown as members.
        there = {member.user_id for member in members}
        members += [
            snapshot.members[state.user_id]
            for state in snapshot.voice_states.values()
            if state.user_id in snapshot.members
            and state.user_id not in there
            and cohort.sight & home.views.bit(state.channel_id)
        ]
    presences: list[Any] = []
    if with_presences:
        presences = [
            presence_object(user_id, presence, home.key)
            for user_id, presence in snapshot.presences.items()
            if not (bot and user_id == session.user_id)
        ]
    visible = home.views.ids(cohort.sight)
    seen = set(visible)
    return common_parts(home, visible) | dict[str, Any](
        joined_at=timestamp(own.joined_at_ms),
        large=large,
        member_count=len(snapshot.members),
        voice_states=[
            voice_state_object(state, snapshot.members.get(state.user_id))
            for state in snapshot.voice_states.values()
            if state.channel_id in seen and session.intents & VOICE_STATES
        ],
        members=[member_object(member, home.user(member.user_id)) for member in members],
        presences=presences,
        threads=first_threads(session, home),
    )


def may_ask(session: Session, asked: RequestGuildMembers) -> bool:
    """Return whether opcode 8 is answered. Requesting all members needs their intent."""
    return not asked.whole or bool(session.intents & MEMBERS)


def chunks(session: Session, home: Home, asked: MembersAsked) -> list[Deferred]:
    """Return the GUILD_MEMBERS_CHUNKs that answer opcode 8. Presences need their intent."""
    count = max(1, -(-len(asked.user_ids) // CHUNK))
    return [Deferred(_chunk(session, home, asked, index, count)) for index in range(count)]


def _chunk(session: Session, home: Home, asked: MembersAsked, index: int, count: int) -> Any:
    def make() -> Payload:
        snapshot = home.snapshot
        # The user may have left the guild before this is encoded.
        still = snapshot is not None and snapshot.admits(session.user_id)
        members = snapshot.members if snapshot is not None and still else {}
        ids = asked.user_ids[index * CHUNK : (index + 1) * CHUNK]
        present = [members[user_id] for user_id in ids if user_id in members]
        d: dict[str, Any] = {
            "guild_id": str(asked.guild_id),
            "members": [home.member_json(member) for member in present],
            "chunk_index": index,
            "chunk_count": count,
        }
        if asked.not_found and index == count - 1:
            d["not_found"] = [str(user_id) for user_id in asked.not_found]
        if asked.presences and session.intents & PRESENCES and snapshot is not None:
            d["presences"] = [
                presence_object(member.user_id, snapshot.presences[member.user_id], home.key)
                for member in present
                if member.user_id in snapshot.presences
            ]
        if asked.nonce is not None:
            d["nonce"] = asked.nonce
        return Payload.of("GUILD_MEMBERS_CHUNK", _encode(d))

    return make


def rate_limited(
    op: int, body: Struct, guild_id: int | str | None, refused: Refused
) -> Payload | None:
    """Return RATE_LIMITED for a refused command, or None if the refusal has another cause."""
    retry_after = refused.more.get("retry_after")
    if retry_after is None:
        return None
    meta: dict[str, Any] = {}
    if guild_id is not None:
        meta = {"guild_id": str(guild_id), "nonce": nonce_of(getattr(body, "nonce", None))}
    d = {"opcode": op, "retry_after": retry_after, "meta": meta}
    return Payload.of("RATE_LIMITED", _encode(d))
