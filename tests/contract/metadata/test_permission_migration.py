"""Migration 0018: every member keeps the ability to pin messages and to bypass slow mode."""

import random
import sqlite3
from pathlib import Path

import pytest

from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P, resolve_permissions
from hearth.core.users.models import User
from hearth.store.metadata import SqlMetadataStore

NAME = "0018_pin_and_slowmode"
GUILD, OWNER, ANN, BOB = 1000, 1, 2, 3
ROLES = (1001, 1002, 1003)

OLD = {
    P.PIN_MESSAGES: P.PIN_MESSAGES | P.MANAGE_MESSAGES,
    P.BYPASS_SLOWMODE: P.BYPASS_SLOWMODE | P.MANAGE_MESSAGES | P.MANAGE_CHANNELS,
}
"""For each permission that is needed now: the permissions that allowed the same earlier."""


async def migrated(file: Path, *guilds: tuple[list[Role], list[Channel]]) -> list[Snapshot]:
    """Store guilds as they were before the migration, and return them as they are after it."""
    store = await SqlMetadataStore.open(file)
    users = [User(id=i, username=f"u{i}") for i in (OWNER, ANN, BOB)]
    await store.commit(users, [])
    for roles, channels in guilds:
        guild_id = roles[0].guild_id
        guild = Guild(id=guild_id, name="den", owner_id=OWNER)
        await store.commit([guild, *roles, *channels], [])
    await store.close()
    database = sqlite3.connect(file)
    database.execute("DELETE FROM _sqlite_migrations WHERE name = ?", (NAME,))
    database.commit()
    database.close()
    store = await SqlMetadataStore.open(file)
    found = [await store.guild(roles[0].guild_id) for roles, _ in guilds]
    await store.close()
    return [item for item in found if item is not None]


def role(guild_id: int, id: int, permissions: int) -> Role:
    return Role(id=id, guild_id=guild_id, name="r", permissions=permissions)


def members(guild_id: int, roles: list[Role]) -> list[Member]:
    """Return members with every combination of roles. Overwrites name one of the members."""
    others = [role.id for role in roles if role.id != guild_id]
    sets = [tuple(i for n, i in enumerate(others) if bits >> n & 1) for bits in range(8)]
    return [
        Member(guild_id=guild_id, user_id=user_id, joined_at_ms=1, roles=held)
        for held in sets
        for user_id in (ANN, BOB)
    ]


def random_guild(guild_id: int, rng: random.Random) -> tuple[list[Role], list[Channel]]:
    """Return random roles and channels. Each guild uses only some of the permissions."""
    every = (P.PIN_MESSAGES, P.BYPASS_SLOWMODE, P.MANAGE_MESSAGES, P.MANAGE_CHANNELS)
    used = rng.sample(every, rng.randint(1, 4))

    def some() -> int:
        return sum(bit for bit in used if rng.random() < 0.3)

    ids = [guild_id, *(guild_id + i for i in (1, 2, 3))]
    roles = [role(guild_id, i, P.VIEW_CHANNEL | some()) for i in ids]
    targets = [*((i, 0) for i in ids), (ANN, 1)]
    channels = [
        Channel(
            id=guild_id + 10 + i,
            guild_id=guild_id,
            type=ChannelType.GUILD_TEXT,
            name="c",
            overwrites=tuple(
                Overwrite(target, kind, some(), some())
                for target, kind in rng.sample(targets, rng.randint(0, 5))
            ),
        )
        for i in range(5)
    ]
    return roles, channels


async def test_members_keep_their_abilities_in_500_random_guilds(tmp_path: Path) -> None:
    rng = random.Random(18)
    guilds = [random_guild(1000 * n, rng) for n in range(1, 501)]
    kept = 0
    for (roles, channels), after in zip(
        guilds, await migrated(tmp_path / "hearth.db", *guilds), strict=True
    ):
        before = Snapshot(
            guild=after.guild,
            channels={channel.id: channel for channel in channels},
            roles={role.id: role for role in roles},
            members={},
            users={},
            presences={},
        )
        given = 0
        for role in roles:
            given |= role.permissions
        for channel in channels:
            there = given
            for overwrite in channel.overwrites:
                there |= overwrite.allow
            for member in members(roles[0].guild_id, roles):
                had = resolve_permissions(before, member, channel, 0)
                has = resolve_permissions(after, member, after.channels[channel.id], 0)
                for now, old in OLD.items():
                    assert has & now or not had & old, (member, channel, after)
                    kept += bool(had & old)
                    # If a single old permission gave the ability, no other member gains it.
                    if (there & old).bit_count() == 1:
                        assert bool(has & now) == bool(had & old), (member, channel, after)
                assert has & ~sum(OLD) == had & ~sum(OLD)
    assert kept > 10_000


@pytest.mark.parametrize(
    ("permissions", "expected"),
    [
        (0, 0),
        (P.MANAGE_MESSAGES, P.PIN_MESSAGES | P.BYPASS_SLOWMODE),
        (P.MANAGE_CHANNELS, P.BYPASS_SLOWMODE),
        (P.MANAGE_ROLES, 0),
    ],
)
async def test_roles_get_the_new_permissions(
    tmp_path: Path, permissions: int, expected: int
) -> None:
    (after,) = await migrated(tmp_path / "hearth.db", ([role(GUILD, GUILD, permissions)], []))
    assert after.roles[GUILD].permissions == permissions | expected


async def test_permissions_removed_later_do_not_return(tmp_path: Path) -> None:
    file = tmp_path / "hearth.db"
    await migrated(file, ([role(GUILD, GUILD, P.MANAGE_MESSAGES)], []))
    store = await SqlMetadataStore.open(file)
    await store.commit([role(GUILD, GUILD, P.MANAGE_MESSAGES)], [])
    await store.close()
    store = await SqlMetadataStore.open(file)
    snapshot = await store.guild(GUILD)
    assert snapshot is not None
    assert snapshot.roles[GUILD].permissions == P.MANAGE_MESSAGES
    await store.close()
