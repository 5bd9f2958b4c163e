"""Guilds with random roles and overwrites."""

import random
from datetime import UTC, datetime
from typing import Any

from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.threads.models import Thread, ThreadCount, ThreadMember

# The reference's table from top to bottom. It does not have bit 47.
WRITTEN = """
    CREATE_INSTANT_INVITE KICK_MEMBERS BAN_MEMBERS ADMINISTRATOR MANAGE_CHANNELS MANAGE_GUILD
    ADD_REACTIONS VIEW_AUDIT_LOG PRIORITY_SPEAKER STREAM VIEW_CHANNEL SEND_MESSAGES
    SEND_TTS_MESSAGES MANAGE_MESSAGES EMBED_LINKS ATTACH_FILES READ_MESSAGE_HISTORY
    MENTION_EVERYONE USE_EXTERNAL_EMOJIS VIEW_GUILD_INSIGHTS CONNECT SPEAK MUTE_MEMBERS
    DEAFEN_MEMBERS MOVE_MEMBERS USE_VAD CHANGE_NICKNAME MANAGE_NICKNAMES MANAGE_ROLES
    MANAGE_WEBHOOKS MANAGE_GUILD_EXPRESSIONS USE_APPLICATION_COMMANDS REQUEST_TO_SPEAK
    MANAGE_EVENTS MANAGE_THREADS CREATE_PUBLIC_THREADS CREATE_PRIVATE_THREADS
    USE_EXTERNAL_STICKERS SEND_MESSAGES_IN_THREADS USE_EMBEDDED_ACTIVITIES MODERATE_MEMBERS
    VIEW_CREATOR_MONETIZATION_ANALYTICS USE_SOUNDBOARD CREATE_GUILD_EXPRESSIONS CREATE_EVENTS
    USE_EXTERNAL_SOUNDS SEND_VOICE_MESSAGES - SET_VOICE_CHANNEL_STATUS SEND_POLLS
    USE_EXTERNAL_APPS PIN_MESSAGES BYPASS_SLOWMODE
"""
BIT = {name: 1 << i for i, name in enumerate(WRITTEN.split()) if name != "-"}
OWN_BITS = {"USE_CHARACTERS": 1 << 61, "INVITE_GUESTS": 1 << 62}
BIT |= OWN_BITS

TEXT, VOICE, CATEGORY, NEWS, STAGE, FORUM, MEDIA = 0, 2, 4, 5, 13, 15, 16
NEWS_THREAD, PUBLIC_THREAD, PRIVATE_THREAD = 10, 11, 12
THREADS = (NEWS_THREAD, PUBLIC_THREAD, PRIVATE_THREAD)

GUILD_ID = 1000
NOW = datetime.now(UTC)
NOW_MS = int(NOW.timestamp() * 1000)

GuildSpec = dict[str, Any]


def some(rng: random.Random) -> int:
    """Return a random set of permissions: few, some or nearly all."""
    share = rng.choice((0.05, 0.3, 0.9))
    bits = sum(BIT[name] for name in BIT if rng.random() < share)
    # Keep the permissions that other rules depend on.
    for name in ("VIEW_CHANNEL", "SEND_MESSAGES", "CONNECT", "SEND_MESSAGES_IN_THREADS"):
        if rng.random() < 0.2:
            bits ^= BIT[name]
    return bits


def random_guild(seed: str) -> GuildSpec:
    """Create a guild with roles, members and channels of every type from a seed."""
    rng = random.Random(seed)
    roles = [{"id": GUILD_ID, "name": "@everyone", "position": 0, "permissions": some(rng) & ~8}]
    for id in range(2001, 2001 + rng.randint(0, 8)):
        bits = some(rng)
        if rng.random() < 0.9:
            bits &= ~BIT["ADMINISTRATOR"]
        # Few positions, so that many are equal. Not 0, where discord.py places @everyone in two
        # ways.
        roles.append(
            {"id": id, "name": f"r{id}", "position": rng.randint(1, 4), "permissions": bits}
        )
    if rng.random() < 0.1:
        roles[0]["permissions"] |= BIT["ADMINISTRATOR"]
    role_ids = [role["id"] for role in roles[1:]]
    held = [*role_ids, 2999]  # a role that is gone may still stand in a member or an overwrite
    members = []
    for id in range(3001, 3007):
        out = rng.choice((None, None, None, -1, 1))
        members.append(
            {
                "id": id,
                "roles": sorted(rng.sample(held, rng.randint(0, min(5, len(held))))),
                "out": None if out is None else out * rng.randint(1, 27),
            }
        )
    channels = []
    for id, kind in enumerate((TEXT, VOICE, CATEGORY, NEWS, STAGE, FORUM, MEDIA, TEXT), 4001):
        named = [(GUILD_ID, 0)] if rng.random() < 0.7 else []
        named += [(role, 0) for role in rng.sample(held, rng.randint(0, min(4, len(held))))]
        named += [(3001 + i, 1) for i in rng.sample(range(6), rng.randint(0, 3))]
        rng.shuffle(named)
        overwrites = [
            {"id": target, "type": type, "allow": some(rng), "deny": some(rng)}
            for target, type in named
        ]
        channels.append({"id": id, "type": kind, "overwrites": overwrites, "parent": None})
    threads = [
        {
            "id": id,
            "type": rng.choice(THREADS),
            "overwrites": [],
            "parent": rng.choice((4001, 4004, 4006, 4008, 4008, 4999)),
            "owner": rng.choice((3001, 3002, 3999)),
        }
        for id in range(5001, 5005)
    ]
    return {
        "seed": seed,
        "owner": rng.choice((3001, 3002, 9999)),
        "roles": roles,
        "members": members,
        "channels": channels,
        "threads": threads,
    }


def to_snapshot(spec: GuildSpec) -> Snapshot:
    """Return the guild in Hearth's types."""
    snapshot = Snapshot(
        guild=Guild(id=GUILD_ID, name="g", owner_id=spec["owner"]),
        channels={
            x["id"]: Channel(
                id=x["id"],
                guild_id=GUILD_ID,
                type=x["type"],
                name=f"c{x['id']}",
                parent_id=x["parent"],
                owner_id=x.get("owner"),
                overwrites=tuple(Overwrite(**overwrite) for overwrite in x["overwrites"]),
            )
            for x in spec["channels"] + spec["threads"]
        },
        roles={x["id"]: Role(guild_id=GUILD_ID, **x) for x in spec["roles"]},
        members={
            x["id"]: Member(
                guild_id=GUILD_ID,
                user_id=x["id"],
                joined_at_ms=0,
                roles=tuple(x["roles"]),
                communication_disabled_until_ms=None
                if x["out"] is None
                else NOW_MS + x["out"] * 3_600_000,
            )
            for x in spec["members"]
        },
        users={},
        presences={},
    )
    # The only member of each thread is its owner.
    for x in spec["threads"]:
        own = ThreadMember(thread_id=x["id"], user_id=x["owner"], guild_id=GUILD_ID, joined_at_ms=0)
        count = ThreadCount(thread_id=x["id"])
        snapshot.threads[x["id"]] = Thread(snapshot.channels[x["id"]], {own.user_id: own}, count)
    return snapshot
