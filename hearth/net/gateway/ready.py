"""Builds per-session events: READY, GUILD_CREATE, GUILD_MEMBERS_CHUNK and RATE_LIMITED."""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

import msgspec
from msgspec import Raw, Struct

from hearth.actions.users.auth.tokens import session_id_hash
from hearth.actions.users.gateway import MemberRequestResult, RequestGuildMembers, sanitize_nonce
from hearth.actions.users.server_config import ServerConfigObject, server_config_object
from hearth.core.batches import batched
from hearth.core.bots.models import PRIVILEGED_INTENT_FLAGS
from hearth.core.errors import ApiError
from hearth.core.events.base import Intent
from hearth.core.guilds.member_table import with_role_or_nick
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import DmChannelObject
from hearth.core.serialization import timestamp
from hearth.core.users.models import Application, PrivateUserObject
from hearth.core.users.presence import Presence, SharedPresence, presence_object
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.core.visibility import visible_channels
from hearth.core.voice.models import VoiceState, VoiceStateObject, voice_state_object
from hearth.net.compression.deflate import GAP
from hearth.net.gateway import ready_user
from hearth.net.gateway.guests import GuestCohort
from hearth.net.gateway.protocol import Identify
from hearth.net.gateway.ready_guild import (
    Roster,
    has_many_overwrites,
    shared_guild_fields,
    warm_list_ids,
)
from hearth.net.gateway.ready_parts import PartLoader, SplicedPayload, SplitText, join_parts
from hearth.net.gateway.ready_user import ReadyUserData
from hearth.net.gateway.session import LazyPayload, Session
from hearth.net.gateway.threads import initial_threads
from hearth.net.gateway.websocket.codec import PACKED, Compression, Payload
from hearth.runtime.aggregate import Aggregate, GuildPart
from hearth.runtime.runtime import Runtime

GUILDS = int(Intent.GUILDS)
MEMBERS = int(Intent.GUILD_MEMBERS)
PRESENCES = int(Intent.GUILD_PRESENCES)
VOICE_STATES = int(Intent.GUILD_VOICE_STATES)
MEMBERS_PER_CHUNK = 1000
"""Maximum members in one GUILD_MEMBERS_CHUNK."""

MEMBERS_PER_STEP = 2000
"""How many members GUILD_CREATE renders in one event loop iteration."""

GUILDS_PER_STEP = 10
"""How many guilds a user's login renders in one event loop iteration."""

_INTENT_FLAGS = {Intent[name]: pair for name, pair in PRIVILEGED_INTENT_FLAGS.items()}
"""The two application flags for each privileged intent. Either one allows it."""

_encode = msgspec.json.Encoder().encode


def has_disallowed_intents(intents: int, flags: int) -> bool:
    """Return whether a bot asks for a privileged intent without the flag for it."""
    return any(intents & intent and not flags & flag for intent, flag in _INTENT_FLAGS.items())


def client_type(properties: dict[str, Any]) -> str:
    """Return the type of a client by its properties in IDENTIFY: desktop, mobile or web."""
    browser = str(properties.get("browser") or properties.get("$browser") or "").lower()
    if "ios" in browser or "android" in browser:
        return "mobile"
    return "desktop" if browser in ("discord client", "hearth desktop") else "web"


async def warm_caches(
    runtime: Runtime,
    session: Session,
    aggregates: list[Aggregate],
    identify: Identify,
    coding: Compression,
) -> None:
    """Render the shared parts of many guilds in steps, because READY itself can't pause."""
    is_quick = len(aggregates) <= GUILDS_PER_STEP and not any(map(has_many_overwrites, aggregates))
    if not session.is_user or is_quick:
        return
    is_split = coding is PACKED and _can_split(identify)
    loader = PartLoader(runtime.users, identify.cached_parts or frozenset())
    for number, aggregate in enumerate(aggregates, 1):
        for _ in warm_list_ids(aggregate):
            await asyncio.sleep(0)
        snapshot, visibility = aggregate.snapshot, aggregate.visibility
        # Partial replicas cache little, so the work would be done twice.
        if snapshot is None or visibility is None or snapshot.is_partial:
            continue
        if (member := snapshot.members.get(session.user_id)) is None:
            continue
        visible = visibility.ids(visible_channels(visibility, member.roles, member.user_id))
        if is_split:
            _load_parts(aggregate, snapshot, visible, None, loader)
        else:
            shared_guild_fields(aggregate, visible, cache=True)
            for member in snapshot.members.values() if is_small(snapshot.member_count) else ():
                aggregate.member_cache.json(member)
        if number % GUILDS_PER_STEP == 0 or has_many_overwrites(aggregate):
            await asyncio.sleep(0)


def _can_split(identify: Identify) -> bool:
    """Return whether a user's READY can be made of cached parts."""
    return not identify.capabilities & ready_user.Capability.DEDUPE_USER_OBJECTS


def build_ready(
    runtime: Runtime,
    session: Session,
    own: PrivateUserObject,
    aggregates: list[Aggregate],
    identify: Identify,
    application: Application | None,
    url: str,
    user_data: ReadyUserData,
    dms: list[DmChannelObject],
    rosters: Mapping[int, Roster],
) -> list[LazyPayload]:
    """Return the READY of a session. For users it has complete guilds, for bots only their IDs.

    READY_SUPPLEMENTAL follows if a user's client wants it.
    """
    supplemental: dict[str, Any] = {}

    def render(guilds: list[dict[str, Any]]) -> dict[str, Any]:
        d: dict[str, Any] = {
            "v": 10,
            "user": own,
            "guilds": guilds,
            "session_id": session.id,
            "resume_gateway_url": url,
            "private_channels": dms,
            "relationships": [],
            "presences": [],
            "user_settings": {},
            "_trace": ["hearth"],
            "session_type": "normal",
            "auth_session_id_hash": session_id_hash(session.token),
            "geo_ordered_rtc_regions": [],
            "guild_join_requests": [],
        }
        if session.shard is not None:
            d["shard"] = session.shard
        if application is not None:
            d["application"] = {"id": str(application.id), "flags": application.flags}
        else:
            d["server_config"] = server_config_object(runtime.settings)
            extra = ready_user.fill_ready(
                d, runtime, session, aggregates, user_data, dms, identify.capabilities
            )
            supplemental.update(extra or {})
        return d

    def build() -> Payload:
        if application is None:
            guilds = [guild_object_for(session, each, rosters.get(each.id)) for each in aggregates]
        else:
            guilds = [*map(_unavailable_guild, aggregates)]
        return Payload.from_json("READY", _encode(render(guilds)))

    def build_split() -> SplitText:
        loader = PartLoader(runtime.users, identify.cached_parts or frozenset())
        split = [_split_guild(session, each, rosters.get(each.id), loader) for each in aggregates]
        d = render([guild for guild, _ in split])
        if identify.cached_parts is not None:
            d["guild_parts"], segments = Raw(GAP), [loader.index([parts for _, parts in split])]
        else:
            segments = [join_parts(parts) for _, parts in split if parts]
            for guild in (guild for guild, parts in split if parts):
                guild["id"] = Raw(_encode(guild["id"]) + b"," + GAP)  # The parts' fields follow.
        return _encode(d), segments

    if application is None and _can_split(identify):
        return [SplicedPayload(build, build_split)]
    prioritized = identify.capabilities & ready_user.PRIORITIZED == ready_user.PRIORITIZED
    if application is None and prioritized:
        return [LazyPayload(build), ready_user.supplemental(supplemental)]
    return [LazyPayload(build)]


def build_server_config_update(config: ServerConfigObject) -> Payload:
    """Return SERVER_CONFIG_UPDATE."""
    return Payload.from_json("SERVER_CONFIG_UPDATE", _encode(config))


def build_guild_create(
    session: Session, aggregate: Aggregate, roster: Roster | None = None, *, joined: bool = False
) -> LazyPayload:
    """Return GUILD_CREATE with the visible channels. A guild just `joined` has no `unavailable`."""
    pieces: list[bytes] = []

    def render() -> Iterator[None]:
        yield from warm_list_ids(aggregate)
        d = guild_object_for(session, aggregate, roster)
        if not joined:
            d["unavailable"] = False
        if "members" not in d:
            pieces.append(_encode(d))
            return
        members, offline = d.pop("members"), _list_offline_members(session, aggregate)
        pieces.extend((_encode(d)[:-1], b',"members":', _encode(members)[:-1]))
        for batch in batched(offline, MEMBERS_PER_STEP):
            rendered = [member_object(member, aggregate.user(member.user_id)) for member in batch]
            pieces.extend((b",", _encode(rendered)[1:-1]))
            if len(batch) == MEMBERS_PER_STEP:
                yield
        pieces.append(b"]}")

    return LazyPayload(lambda: Payload.from_json("GUILD_CREATE", *pieces), render())


def _list_offline_members(session: Session, aggregate: Aggregate) -> Iterator[Member]:
    """Return those with a role or a nickname whom a bot gets besides `guild_object_for`'s."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    if not (needs_all_members(session) and _is_large(session, snapshot)):
        return iter(())
    listed = {member.user_id for member in _list_present_members(session, aggregate)}
    return (
        member for member in with_role_or_nick(snapshot.members) if member.user_id not in listed
    )


def guild_object_for(
    session: Session, aggregate: Aggregate, roster: Roster | None
) -> dict[str, Any]:
    """Return a guild with its visible channels, members and presences."""
    snapshot = aggregate.snapshot
    cohort = session.cohort(aggregate.id)
    if snapshot is None or aggregate.visibility is None or cohort is None:
        return _unavailable_guild(aggregate)
    if isinstance(cohort, GuestCohort):
        return cohort.render_guild()
    own = snapshot.members[session.user_id]
    bot = not session.is_user
    large = _is_large(session, snapshot)
    with_presences = bool(session.intents & PRESENCES)
    if not bot:
        all_members = is_small(snapshot.member_count)
        with_presences = all_members
    else:
        all_members = not large and with_presences
    if all_members:
        members = list(snapshot.listed_members.values())
    elif bot:
        members = _list_present_members(session, aggregate)
    else:
        members = [own]
    visible = aggregate.visibility.ids(cohort.visible)
    if bot or not all_members:
        rendered = [member_object(member, aggregate.user(member.user_id)) for member in members]
    elif snapshot.is_partial and roster is not None:
        rendered = roster.members()
    else:
        # Each login repeats a small guild's members. Caching those of large ones would cost memory.
        rendered = [*map(aggregate.member_cache.json, members)]
    is_shared = not snapshot.is_partial or len(cohort.sessions) > 1
    shared = shared_guild_fields(aggregate, visible, cache=is_shared)
    personal = _session_fields(session, aggregate, visible, with_presences=with_presences)
    return shared | personal | {"members": rendered}


def _list_present_members(session: Session, aggregate: Aggregate) -> list[Member]:
    """Return a bot itself, and by its intents those who are online or in a visible call."""
    snapshot, visibility = aggregate.snapshot, aggregate.visibility
    cohort = session.cohort(aggregate.id)
    assert snapshot is not None
    assert visibility is not None
    assert cohort is not None
    user_ids = [*snapshot.presences] if session.intents & PRESENCES else []
    user_ids.append(session.user_id)
    if session.intents & VOICE_STATES:
        user_ids += [
            state.user_id
            for state in snapshot.voice_states.values()
            if cohort.visible & visibility.bit(state.channel_id)
        ]
    return [snapshot.members[id] for id in dict.fromkeys(user_ids) if id in snapshot.members]


def _split_guild(
    session: Session, aggregate: Aggregate, roster: Roster | None, loader: PartLoader
) -> tuple[dict[str, Any], list[GuildPart]]:
    """Return a user's `guild_object_for` as the session's own fields, and the shared parts."""
    snapshot, cohort = aggregate.snapshot, session.cohort(aggregate.id)
    if snapshot is None or aggregate.visibility is None or cohort is None:
        return _unavailable_guild(aggregate), []
    if isinstance(cohort, GuestCohort):
        return cohort.render_guild(), []
    visible, small = aggregate.visibility.ids(cohort.visible), is_small(snapshot.member_count)
    guild = _session_fields(session, aggregate, visible, with_presences=small)
    if not small:
        own = snapshot.members[session.user_id]
        guild["members"] = [member_object(own, aggregate.user(own.user_id))]
    is_first_login = not aggregate.has_part_cache
    parts = _load_parts(aggregate, snapshot, visible, roster, loader)
    if is_first_login and snapshot.is_partial:
        aggregate.part_cache.clear()  # Most partial replicas get no second login before `prune`.
    return guild, parts


def _load_parts(
    aggregate: Aggregate,
    snapshot: Snapshot,
    visible: list[int],
    roster: Roster | None,
    loader: PartLoader,
) -> list[GuildPart]:
    parts = [loader.guild(aggregate, snapshot), loader.channels(aggregate, snapshot, visible)]
    if is_small(snapshot.member_count):
        parts.append(loader.members(aggregate, snapshot, roster))
    return parts


def _session_fields(
    session: Session, aggregate: Aggregate, visible: Sequence[int], *, with_presences: bool
) -> dict[str, Any]:
    """Return the fields of a guild that differ between sessions, or change with each login."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    visible_ids = set(visible if snapshot.voice_states else ())
    return {
        "id": str(aggregate.id),
        "joined_at": timestamp(snapshot.members[session.user_id].joined_at_ms),
        "large": _is_large(session, snapshot),
        "member_count": snapshot.member_count,
        "voice_states": [
            _render_voice_state(aggregate, snapshot, state)
            for state in snapshot.voice_states.values()
            if state.channel_id in visible_ids and session.intents & VOICE_STATES
        ],
        "presences": [
            presence_object(user_id, presence, aggregate.id)
            for user_id, presence in (snapshot.presences.items() if with_presences else ())
            if session.is_user or user_id != session.user_id
        ],
        "threads": initial_threads(session, aggregate),
    }


def _render_voice_state(
    aggregate: Aggregate, snapshot: Snapshot, state: VoiceState
) -> VoiceStateObject:
    """Return a voice state. That of a guest has the member, because no list does."""
    rendered = voice_state_object(state, snapshot.members.get(state.user_id))
    if guest := snapshot.guests.get(state.user_id):
        rendered.member = member_object(guest, aggregate.user(guest.user_id))
    return rendered


def _unavailable_guild(aggregate: Aggregate) -> dict[str, Any]:
    return {"id": str(aggregate.id), "unavailable": True}


def _is_large(session: Session, snapshot: Snapshot) -> bool:
    return snapshot.member_count > max(50, min(session.large_threshold, 250))


def is_small(member_count: int) -> bool:
    """Return whether users get all members and presences with the guild."""
    return member_count <= LARGE_GUILD_THRESHOLD


def wants_guilds(session: Session) -> bool:
    """Return whether a session gets GUILD_CREATE."""
    return session.is_guest or bool(session.intents & GUILDS)


def needs_all_members(session: Session) -> bool:
    """Return whether a session gets every member's presence, even in a huge guild."""
    return not session.is_user and bool(session.intents & PRESENCES)


def can_request_members(session: Session, request: RequestGuildMembers) -> bool:
    """Return whether opcode 8 is allowed. Requesting all members needs GUILD_MEMBERS."""
    return not request.wants_all or bool(session.intents & MEMBERS)


def build_member_chunks(
    session: Session, aggregate: Aggregate, request: MemberRequestResult
) -> list[LazyPayload]:
    """Return the GUILD_MEMBERS_CHUNKs that answer opcode 8. Presences need their intent."""

    def build(index: int) -> Payload:
        snapshot = aggregate.snapshot
        # The user may have left the guild before this is encoded.
        if snapshot is None or not snapshot.can_access(session.user_id):
            return build_chunk(session, request, index, {}, {})
        chunk = aggregate.member_cache.chunk(snapshot, index, chunk_user_ids(request, index))
        return build_chunk(
            session, request, index, chunk.json, snapshot.presences, chunk.to_array()
        )

    return [LazyPayload(partial(build, index)) for index in range(chunk_count(request))]


def chunk_count(request: MemberRequestResult) -> int:
    """Return the number of chunks that answer opcode 8."""
    return max(1, -(-len(request.user_ids) // MEMBERS_PER_CHUNK))


def chunk_user_ids(request: MemberRequestResult, index: int) -> list[int]:
    """Return the users of one chunk."""
    return request.user_ids[index * MEMBERS_PER_CHUNK : (index + 1) * MEMBERS_PER_CHUNK]


def build_chunk(
    session: Session,
    request: MemberRequestResult,
    index: int,
    members: Mapping[int, object],
    presences: Mapping[int, Presence | SharedPresence],
    array: bytes | None = None,
) -> Payload:
    """Return one GUILD_MEMBERS_CHUNK with rendered `members`, which `array` has as JSON."""
    count = chunk_count(request)
    d: dict[str, Any] = {
        "guild_id": str(request.guild_id),
        "chunk_index": index,
        "chunk_count": count,
    }
    if request.not_found and index == count - 1:
        d["not_found"] = [str(user_id) for user_id in request.not_found]
    if request.presences and session.intents & PRESENCES:
        d["presences"] = [
            presence_object(user_id, presences[user_id], request.guild_id)
            for user_id in members
            if user_id in presences
        ]
    if request.nonce is not None:
        d["nonce"] = request.nonce
    # Splice the array in: the encoder would make another copy of its 400 KB.
    array = array or _encode([*members.values()])
    return Payload.from_json("GUILD_MEMBERS_CHUNK", _encode(d)[:-1], b',"members":', array, b"}")


def build_rate_limited(
    op: int, body: Struct, guild_id: int | str | None, exc: ApiError
) -> Payload | None:
    """Return RATE_LIMITED for a rejected command, or None if the error has another cause."""
    retry_after = exc.extra.get("retry_after")
    if retry_after is None:
        return None
    meta: dict[str, Any] = {}
    if guild_id is not None:
        meta = {"guild_id": str(guild_id), "nonce": sanitize_nonce(getattr(body, "nonce", None))}
    d = {"opcode": op, "retry_after": retry_after, "meta": meta}
    return Payload.from_json("RATE_LIMITED", _encode(d))
