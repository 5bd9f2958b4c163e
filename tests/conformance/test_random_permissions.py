"""Compares permissions in random guilds: `resolve_permissions`, discord.py and a second
implementation.

A failure prints the seed of its guild. HEARTH_SEEDS=<seed> runs only this guild.
"""

import random
from collections import Counter
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from functools import partial
from typing import NamedTuple

import discord
import pytest
from discord.state import ConnectionState
from msgspec.structs import replace

from hearth.core.community.archive.rules import public_channel
from hearth.core.permissions import (
    ALL_PERMISSIONS,
    DISCORD_PERMISSIONS,
    HEARTH_PERMISSIONS,
    P,
    outranks,
    resolve_permissions,
    role_rank,
    top_role_rank,
)
from tests.support.conformance.random_guilds import (
    BIT,
    CATEGORY,
    FORUM,
    GUILD_ID,
    MEDIA,
    NEWS,
    NOW,
    NOW_MS,
    OWN_BITS,
    PRIVATE_THREAD,
    STAGE,
    TEXT,
    THREADS,
    VOICE,
    GuildSpec,
    random_guild,
    to_snapshot,
)
from tests.support.sizes import seeds

GUILD_COUNT = 400
SEEDS = seeds(GUILD_COUNT, 10_000)

EVERY = frozenset(BIT)


def test_every_documented_permission_has_its_bit():
    assert {name: bit for name, bit in vars(P).items() if name.isupper()} == BIT
    assert sum(BIT.values()) == ALL_PERMISSIONS
    assert sum(OWN_BITS.values()) == HEARTH_PERMISSIONS
    assert discord.Permissions.all().value == DISCORD_PERMISSIONS


# Guilds, as payloads of the API


def until(hours: int | None) -> datetime | None:
    """Return the end of a timeout in so many hours. A negative number is in the past."""
    return None if hours is None else NOW + timedelta(hours=hours)


def to_discord_guild(spec: GuildSpec) -> discord.Guild:
    """Return the guild as discord.py caches it from GUILD_CREATE."""
    state = ConnectionState(
        dispatch=lambda *_: None,
        handlers={},
        hooks={},
        http=None,  # type: ignore[arg-type]
        intents=discord.Intents.all(),
    )
    common = {"position": 0, "nsfw": False, "rate_limit_per_user": 0, "topic": None}
    common |= {"bitrate": 64000, "user_limit": 0, "available_tags": [], "flags": 0}
    payload = {
        "id": str(GUILD_ID),
        "name": "g",
        "owner_id": str(spec["owner"]),
        "member_count": len(spec["members"]),
        "roles": [
            {
                "id": str(x["id"]),
                "name": x["name"],
                "position": x["position"],
                "permissions": str(x["permissions"]),
                "color": 0,
                "colors": {"primary_color": 0},
            }
            for x in spec["roles"]
        ],
        "members": [
            {
                "user": {
                    "id": str(x["id"]),
                    "username": f"u{x['id']}",
                    "discriminator": "0",
                    "avatar": None,
                },
                "roles": [str(id) for id in x["roles"]],
                "joined_at": NOW.isoformat(),
                "deaf": False,
                "mute": False,
                "flags": 0,
                "communication_disabled_until": end and end.isoformat(),
            }
            for x in spec["members"]
            for end in [until(x["out"])]
        ],
        "channels": [
            common
            | {
                "id": str(x["id"]),
                "type": x["type"],
                "name": f"c{x['id']}",
                "parent_id": None,
                "permission_overwrites": [
                    {
                        "id": str(overwrite["id"]),
                        "type": overwrite["type"],
                        "allow": str(overwrite["allow"]),
                        "deny": str(overwrite["deny"]),
                    }
                    for overwrite in x["overwrites"]
                ],
            }
            for x in spec["channels"]
        ],
        "threads": [
            {
                "id": str(x["id"]),
                "type": x["type"],
                "name": f"c{x['id']}",
                "parent_id": str(x["parent"]),
                "owner_id": str(x["owner"]),
                "message_count": 0,
                "member_count": 0,
                "thread_metadata": {
                    "archived": False,
                    "auto_archive_duration": 60,
                    "archive_timestamp": NOW.isoformat(),
                    "locked": False,
                },
            }
            for x in spec["threads"]
        ],
    }
    return discord.Guild(data=payload, state=state)  # type: ignore[arg-type]


# The second implementation: sets of names, written from the reference alone

# These have no channel type in the table, so overwrites cannot contain them.
NOT_IN_CHANNELS = """
    KICK_MEMBERS BAN_MEMBERS ADMINISTRATOR MANAGE_GUILD VIEW_AUDIT_LOG VIEW_GUILD_INSIGHTS
    CHANGE_NICKNAME MANAGE_NICKNAMES MANAGE_GUILD_EXPRESSIONS MODERATE_MEMBERS
    VIEW_CREATOR_MONETIZATION_ANALYTICS CREATE_GUILD_EXPRESSIONS
"""
ONLY_IF_CONNECTED = """
    PRIORITY_SPEAKER STREAM CONNECT SPEAK MUTE_MEMBERS DEAFEN_MEMBERS MOVE_MEMBERS USE_VAD
    REQUEST_TO_SPEAK USE_EMBEDDED_ACTIVITIES USE_SOUNDBOARD USE_EXTERNAL_SOUNDS
    MANAGE_CHANNELS MANAGE_ROLES INVITE_GUESTS
"""


def named(bits: int) -> set[str]:
    return {name for name, bit in BIT.items() if bits & bit}


def documented(spec: GuildSpec, member: GuildSpec, channel: GuildSpec | None) -> set[str]:
    """Return what the reference allows a member, rule by rule."""
    if member["id"] == spec["owner"]:
        return set(EVERY)
    granted = {x["id"]: named(x["permissions"]) for x in spec["roles"]}
    can: set[str] = set()
    for id in [GUILD_ID, *member["roles"]]:
        can |= granted.get(id, set())
    if "ADMINISTRATOR" in can:
        return set(EVERY)
    if channel is not None:
        can = in_channel(spec, member, channel, can)
    if member["out"] is not None and member["out"] > 0:
        can &= {"VIEW_CHANNEL", "READ_MESSAGE_HISTORY"}
    return can


def in_channel(spec: GuildSpec, member: GuildSpec, channel: GuildSpec, base: set[str]) -> set[str]:
    thread = channel["type"] in THREADS
    ruling: GuildSpec | None = channel
    if thread:
        ruling = next((x for x in spec["channels"] if x["id"] == channel["parent"]), None)
    if ruling is None:
        return set()
    reported = {x["id"]: x for x in ruling["overwrites"]}
    can = set(base)
    for together in ([GUILD_ID], member["roles"], [member["id"]]):
        those = [reported[id] for id in together if id in reported]
        for item in those:
            can -= named(item["deny"]) - set(NOT_IN_CHANNELS.split())
        for item in those:
            can |= named(item["allow"]) - set(NOT_IN_CHANNELS.split())
    if "VIEW_CHANNEL" not in can:
        return set()
    if channel["type"] == PRIVATE_THREAD and not (
        channel["owner"] == member["id"] or "MANAGE_THREADS" in can
    ):
        return set()
    if thread:
        # The permission for sending, in threads and in channels.
        can.discard("SEND_MESSAGES")
        if "SEND_MESSAGES_IN_THREADS" in can:
            can.add("SEND_MESSAGES")
    if "SEND_MESSAGES" not in can:
        can -= {"MENTION_EVERYONE", "SEND_TTS_MESSAGES", "ATTACH_FILES", "EMBED_LINKS"}
    if channel["type"] in (VOICE, STAGE) and "CONNECT" not in can:
        can -= set(ONLY_IF_CONNECTED.split())
    return can


# Known differences of discord.py, and their reasons


class Case(NamedTuple):
    """One question for all implementations."""

    kind: int | None
    """The channel's type, or None for the whole guild."""
    ours: int
    theirs: int
    privileged: bool
    """Whether the member is the owner or an administrator."""
    private: bool
    """Whether the channel is a private thread of other users."""
    overwritten: int
    """The permissions in overwrites for the member."""


class Difference(NamedTuple):
    """The permissions that may differ in a case for one reason."""

    name: str
    bits: Callable[[Case], int]


CHANNEL_BITS = discord.Permissions.all_channel().value
VOICE_BITS = discord.Permissions.voice().value
NEEDS_SEND = P.MENTION_EVERYONE | P.SEND_TTS_MESSAGES | P.ATTACH_FILES | P.EMBED_LINKS
OUTSIDE = sum(BIT[name] for name in NOT_IN_CHANNELS.split())


def type_masks(case: Case) -> int:
    """discord.py removes voice permissions in text channels, even for the owner.

    The reference says which permissions apply to which types. It does not say that others are
    removed.
    """
    return VOICE_BITS if case.kind in (TEXT, NEWS, FORUM, MEDIA) else 0


def hidden_channels(case: Case) -> int:
    """Without VIEW_CHANNEL, discord.py keeps guild permissions such as KICK_MEMBERS.

    Hearth allows nothing in a channel that the member cannot see. The guild's permissions remain.
    """
    return 0 if case.kind is None or case.ours or case.private else ALL_PERMISSIONS & ~CHANNEL_BITS


def categories(case: Case) -> int:
    """discord.py has no implicit denials in categories. The reference makes no exception."""
    if case.kind != CATEGORY:
        return 0
    if not case.theirs & P.VIEW_CHANNEL:
        return ALL_PERMISSIONS
    return 0 if case.theirs & P.SEND_MESSAGES else NEEDS_SEND


def sending_in_threads(case: Case) -> int:
    """discord.py keeps the parent's SEND_MESSAGES in a thread, where it has no effect.

    In Hearth, SEND_MESSAGES stands for SEND_MESSAGES_IN_THREADS there.
    """
    return P.SEND_MESSAGES if case.kind in THREADS else 0


def private_threads(case: Case) -> int:
    """discord.py ignores that a thread is private ("Threads", "Permissions")."""
    return ALL_PERMISSIONS if case.private else 0


def guild_permissions_in_overwrites(case: Case) -> int:
    """discord.py accepts overwrites for guild permissions such as ADMINISTRATOR.

    The reference limits overwrites to permissions with a channel type.
    """
    return 0 if case.privileged else case.overwritten & OUTSIDE


def requests_to_speak(case: Case) -> int:
    """discord.py keeps REQUEST_TO_SPEAK for members who cannot connect."""
    connected = case.ours & P.CONNECT
    return P.REQUEST_TO_SPEAK if case.kind in (VOICE, STAGE) and not connected else 0


def voice_channel_statuses(case: Case) -> int:
    """discord.py removes SET_VOICE_CHANNEL_STATUS without CONNECT, which Discord no longer does."""
    connected = case.ours & P.CONNECT
    return P.SET_VOICE_CHANNEL_STATUS if case.kind in (VOICE, STAGE) and not connected else 0


DIFFERENCES = [
    Difference(bits.__name__, bits)
    for bits in (
        type_masks,
        hidden_channels,
        categories,
        sending_in_threads,
        private_threads,
        guild_permissions_in_overwrites,
        requests_to_speak,
        voice_channel_statuses,
    )
]


def reasons(case: Case) -> Iterator[str]:
    """Return why `ours` and `theirs` differ. "unexplained" has the remaining permissions."""
    left = case.ours ^ case.theirs
    for difference in DIFFERENCES:
        if left & difference.bits(case):
            yield difference.name
    for difference in DIFFERENCES:
        left &= ~difference.bits(case)
    if left:
        yield "unexplained"


def compare(spec: GuildSpec, seen: Counter[str]) -> None:
    """Compare the three implementations in one guild."""
    ours = to_snapshot(spec)
    theirs = to_discord_guild(spec)
    kinds = {x["id"]: x for x in spec["channels"] + spec["threads"]}
    for who in spec["members"]:
        member, cached = ours.members[who["id"]], theirs.get_member(who["id"])
        assert cached is not None
        for id in (None, *kinds):
            channel = None if id is None else ours.channels[id]
            got = resolve_permissions(ours, member, channel, NOW_MS)
            where = f"HEARTH_SEEDS={spec['seed']} member {who['id']} in {id or 'the guild'}"
            assert named(got) == documented(spec, who, kinds.get(id)), where
            assert not got & ~ALL_PERMISSIONS, where
            seen["cases"] += 1
            if channel is None:
                other: Callable[[], discord.Permissions] = partial(
                    getattr, cached, "guild_permissions"
                )
            else:
                place = theirs.get_channel_or_thread(channel.id)
                assert place is not None
                other = partial(place.permissions_for, cached)  # type: ignore[union-attr]
            if channel is not None and channel.parent_id == 4999:
                # discord.py gives no answer if the parent channel is not in its cache.
                with pytest.raises(discord.ClientException):
                    other()
                seen["orphans"] += 1
                continue
            privileged = bool(resolve_permissions(ours, member, None, 0) & P.ADMINISTRATOR)
            case = Case(
                kind=None if channel is None else channel.type,
                # discord.py has no rules for Hearth's own permissions.
                ours=got & DISCORD_PERMISSIONS,
                theirs=other().value & DISCORD_PERMISSIONS,
                privileged=privileged,
                private=(
                    channel is not None
                    and channel.type == PRIVATE_THREAD
                    and not privileged
                    and channel.owner_id != member.user_id
                    and not is_moderated(spec, who, kinds[channel.id])
                ),
                overwritten=overwritten(spec, who, kinds.get(id)),
            )
            for reason in reasons(case):
                assert reason != "unexplained", (where, case)
                seen[reason] += 1


def is_moderated(spec: GuildSpec, member: GuildSpec, thread: GuildSpec) -> bool:
    """Return whether a member without a timeout has MANAGE_THREADS at the thread."""
    parent = next(x for x in spec["channels"] if x["id"] == thread["parent"])
    return "MANAGE_THREADS" in documented(spec, member | {"out": None}, parent)


def overwritten(spec: GuildSpec, member: GuildSpec, channel: GuildSpec | None) -> int:
    """Return the permissions in overwrites for a member. Threads have those of their parent."""
    if channel is None:
        return 0
    ruling = next((x for x in spec["channels"] if x["id"] == channel["parent"]), channel)
    bits = 0
    for overwrite in ruling["overwrites"]:
        if overwrite["id"] in (GUILD_ID, member["id"], *member["roles"]):
            bits |= overwrite["allow"] | overwrite["deny"]
    return bits


def compare_ranks(spec: GuildSpec) -> None:
    """Compare the role hierarchy with discord.py."""
    ours = to_snapshot(spec)
    theirs = to_discord_guild(spec)
    where = f"HEARTH_SEEDS={spec['seed']}"
    by_rank = sorted(ours.roles.values(), key=role_rank)
    assert [role.id for role in by_rank] == [role.id for role in sorted(theirs.roles)], where
    for actor in ours.members.values():
        own = theirs.get_member(actor.user_id)
        assert own is not None
        assert top_role_rank(ours, actor) == role_rank(ours.roles[own.top_role.id]), where
        for target in ours.members.values():
            other = theirs.get_member(target.user_id)
            assert other is not None
            above = other != theirs.owner and (own == theirs.owner or own.top_role > other.top_role)
            assert outranks(ours, actor, target) is above, where
        for role in ours.roles.values():
            cached = theirs.get_role(role.id)
            assert cached is not None
            above = own == theirs.owner or own.top_role > cached
            assert outranks(ours, actor, role) is above, where


def test_the_three_agree_in_random_guilds():
    seen: Counter[str] = Counter()
    for seed in SEEDS:
        compare(random_guild(str(seed)), seen)
    if len(SEEDS) >= GUILD_COUNT:
        # Delete reasons that never occur.
        assert [difference.name for difference in DIFFERENCES if not seen[difference.name]] == []
        assert seen["orphans"]


def test_an_anonymous_reader_sees_only_published_channels_that_everyone_can_read():
    nobody, seen = {"id": 0, "roles": [], "out": None}, Counter[bool]()
    for seed in SEEDS:
        spec, rng = random_guild(str(seed)), random.Random(seed)
        ours = to_snapshot(spec)
        ours.channels = {
            id: replace(channel, published=rng.random() < 0.8, nsfw=rng.random() < 0.2)
            for id, channel in ours.channels.items()
        }
        for x in spec["channels"] + spec["threads"]:
            ruling = ours.channels.get(x["parent"] or x["id"])
            expected = (
                ruling is not None
                and (ruling.published, ruling.nsfw) == (True, False)
                and ruling.type in (NEWS, FORUM, MEDIA)
                and x["type"] != PRIVATE_THREAD
                and {"VIEW_CHANNEL", "READ_MESSAGE_HISTORY"} <= documented(spec, nobody, x)
            )
            got = public_channel(ours, ours.channels[x["id"]])
            assert got is (ruling if expected else None), f"HEARTH_SEEDS={seed} in {x['id']}"
            seen[expected] += 1
    assert len(SEEDS) < GUILD_COUNT or seen[True] > 100


def test_ranks_are_those_of_discord_py():
    for seed in SEEDS[:: 1 if len(SEEDS) < GUILD_COUNT else 10]:
        compare_ranks(random_guild(str(seed)))


def test_an_unexplained_difference_is_found():
    case = Case(TEXT, P.VIEW_CHANNEL, P.VIEW_CHANNEL | P.PIN_MESSAGES, False, False, 0)
    assert list(reasons(case)) == ["unexplained"]
    case = case._replace(theirs=P.VIEW_CHANNEL | P.SPEAK)
    assert list(reasons(case)) == ["type_masks"]
