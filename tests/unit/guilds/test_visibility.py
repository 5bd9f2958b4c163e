"""The fast calculation of visible channels gives the same results as `resolve_permissions`."""

import random
from time import thread_time

import msgspec
import pytest

from hearth.core.commits import Commit
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.visibility import (
    build_visibility,
    cohort_key,
    diff_visibility,
    message_access,
    visible_channels,
)

GUILD, OWNER, ANN, BOB = 100, 301, 302, 303
VIEW, MANAGE_THREADS = P.VIEW_CHANNEL, P.MANAGE_THREADS


def role(id: int, permissions: int = 0) -> Role:
    return Role(id=id, guild_id=GUILD, name="", permissions=permissions)


def member(user_id: int, *roles: int, until: int | None = None) -> Member:
    return Member(
        guild_id=GUILD,
        user_id=user_id,
        joined_at_ms=0,
        roles=roles,
        communication_disabled_until_ms=until,
    )


def channel(
    id: int,
    *overwrites: Overwrite,
    type: int = 0,
    parent_id: int | None = None,
    owner_id: int | None = None,
) -> Channel:
    return Channel(
        id=id,
        guild_id=GUILD,
        type=type,
        name="",
        overwrites=overwrites,
        parent_id=parent_id,
        owner_id=owner_id,
    )


def guild(
    roles: tuple[Role, ...] = (), channels: tuple[Channel, ...] = (), owner_id: int = OWNER
) -> Snapshot:
    return Snapshot(
        guild=Guild(id=GUILD, name="", owner_id=owner_id),
        channels={channel.id: channel for channel in channels},
        roles={role.id: role for role in roles},
        members={},
        users={},
        presences={},
    )


def some(rng: random.Random) -> int:
    """Return random permissions. Some of them affect visibility."""
    return sum(bit for bit in (VIEW, MANAGE_THREADS, P.CONNECT) if rng.random() < 0.4)


def random_guild(rng: random.Random) -> Snapshot:
    """Return a guild with channels of every type, and deleted roles."""
    roles = [role(GUILD, some(rng))] if rng.random() < 0.95 else []
    roles += [role(201 + i, some(rng)) for i in range(rng.randint(0, 6))]
    if roles and rng.random() < 0.2:
        chosen = rng.randrange(len(roles))
        roles[chosen] = role(roles[chosen].id, P.ADMINISTRATOR)
    channels = []
    for id in rng.sample(range(401, 430), rng.randint(0, 12)):
        targets = [(GUILD, 0), *((201 + i, 0) for i in range(7)), *((301 + i, 1) for i in range(4))]
        overwrites = [
            Overwrite(target, type, some(rng), some(rng))
            for target, type in rng.sample(targets, rng.randint(0, 6))
        ]
        kind = rng.choice([kind for kind in ChannelType if kind not in (1, 3, 10, 11, 12)])
        channels.append(channel(id, *overwrites, type=kind))
    rng.shuffle(channels)
    return guild(tuple(roles), tuple(channels))


def random_member(rng: random.Random) -> Member:
    held = sorted(rng.sample(range(201, 208), rng.randint(0, 5)))
    return member(rng.randint(301, 305), *held, until=rng.choice((None, 10)))


def seen(snapshot: Snapshot, who: Member) -> set[int]:
    """Return the channels that a member sees, by calling `resolve_permissions` for each."""
    return {
        channel.id
        for channel in snapshot.channels.values()
        if resolve_permissions(snapshot, who, channel, 5) & VIEW
    }


def test_visible_channels_match_resolve_in_60_000_cases():
    cases = 0
    seed = 0
    while cases < 60_000:
        rng = random.Random(seed)
        snapshot = random_guild(rng)
        views = build_visibility(snapshot)
        for _ in range(6):
            who = random_member(rng)
            for roles in (who.roles, frozenset(who.roles)):
                found = visible_channels(views, roles, who.user_id)
                assert set(views.ids(found)) == seen(snapshot, who), f"seed {seed}, {who}"
                assert found <= views.all_channels
            cases += len(snapshot.channels)
        seed += 1


def test_message_access_matches_resolve_in_60_000_cases():
    cases = refused = 0
    seed = 0
    while cases < 60_000:
        rng = random.Random(seed)
        snapshot = random_guild(rng)
        views = build_visibility(snapshot)
        for _ in range(6):
            who = random_member(rng)
            seen = visible_channels(views, who.roles, who.user_id)
            found = set(views.ids(message_access(views, who.roles, who.user_id, seen)))
            expected = {
                channel.id
                for channel in snapshot.channels.values()
                if has_message_access(
                    snapshot, who, channel, resolve_permissions(snapshot, who, channel, 5)
                )
            }
            assert found == expected, f"seed {seed}, {who}"
            cases += len(snapshot.channels)
            refused += len(views.ids(seen)) - len(found)
        seed += 1
    assert refused > 1000


def test_reported_changes_match_resolve():
    for seed in range(600):
        rng = random.Random(seed)
        before = random_guild(rng)
        if rng.random() < 0.5:
            # Only the overwrites change. The channels keep their indices.
            channels = {
                id: msgspec.structs.replace(item, overwrites=item.overwrites[1:])
                for id, item in before.channels.items()
            }
            after = msgspec.structs.replace(before, channels=channels)
        else:
            after = random_guild(rng)
        old, new = build_visibility(before), build_visibility(after)
        was = random_member(rng)
        now = member(was.user_id, *random_member(rng).roles)
        gained, lost = diff_visibility(
            old,
            visible_channels(old, was.roles, was.user_id),
            new,
            visible_channels(new, now.roles, now.user_id),
        )
        had, has = seen(before, was), seen(after, now)
        assert gained == sorted(has - had), f"seed {seed}"
        assert lost == sorted(had - has), f"seed {seed}"


def test_members_with_equal_keys_see_the_same_channels():
    for seed in range(300):
        rng = random.Random(seed)
        snapshot = random_guild(rng)
        views = build_visibility(snapshot)
        sights: dict[object, int] = {}
        for _ in range(30):
            who = random_member(rng)
            key = cohort_key(views, snapshot.guild, who)
            found = visible_channels(views, who.roles, who.user_id)
            assert sights.setdefault(key, found) == found, f"seed {seed}, {who}"


# Single cases


def test_new_channels_keep_the_indices_of_others():
    one, two, three = channel(401), channel(402), channel(403)
    roles = (role(GUILD, VIEW),)
    first = build_visibility(guild(roles, (one, two)))
    second = build_visibility(guild(roles, (three, two, one)))
    third = build_visibility(guild(roles, (three, two)))
    assert [first.bit(id) for id in (401, 402, 403)] == [1, 2, 0]
    assert [second.bit(id) for id in (401, 402, 403)] == [1, 2, 4]
    assert diff_visibility(first, 3, second, 7) == ([403], [])
    assert diff_visibility(second, 7, third, 3) == ([], [401])
    assert diff_visibility(second, 7, second, 2) == ([], [401, 403])
    assert diff_visibility(second, 2, second, 5) == ([401, 403], [402])


def test_an_empty_guild_shows_nothing_even_to_its_owner():
    views = build_visibility(guild())
    assert visible_channels(views, (), OWNER) == 0
    assert views.ids(0) == []
    assert views.bit(401) == 0


def test_a_missing_everyone_role_hides_all_channels():
    views = build_visibility(guild(channels=(channel(401),)))
    assert visible_channels(views, (), ANN) == 0
    assert visible_channels(views, (), OWNER) == 1


@pytest.mark.parametrize("roles", [(201,), frozenset({201, 202})])
def test_an_administrator_sees_everything(roles: tuple[int, ...] | frozenset[int]):
    hidden = channel(401, Overwrite(201, 0, 0, VIEW), Overwrite(ANN, 1, 0, VIEW))
    views = build_visibility(guild((role(GUILD), role(201, P.ADMINISTRATOR)), (hidden,)))
    assert visible_channels(views, roles, ANN) == 1
    assert visible_channels(views, (202,), ANN) == 0


def test_everyone_can_be_an_administrator():
    views = build_visibility(guild((role(GUILD, P.ADMINISTRATOR),), (channel(401),)))
    assert visible_channels(views, (), ANN) == 1


def test_a_hidden_category_does_not_hide_its_channels():
    category = channel(401, Overwrite(GUILD, 0, 0, VIEW), type=4)
    inside = channel(402, parent_id=401)
    views = build_visibility(guild((role(GUILD, VIEW),), (category, inside)))
    assert views.ids(visible_channels(views, (), ANN)) == [402]


def test_members_with_equal_roles_share_a_key_with_few_exceptions():
    place = channel(401, Overwrite(BOB, 1, P.SEND_MESSAGES))
    snapshot = guild((role(GUILD, VIEW), role(201)), (place,))
    views = build_visibility(snapshot)

    def key(*who: int) -> object:
        return cohort_key(views, snapshot.guild, member(*who))

    assert key(ANN) == key(305) == ()
    assert key(ANN, 201) == key(305, 201) != key(ANN)
    alone = [
        key(OWNER),
        key(OWNER, 201),
        key(BOB),
        key(BOB, 201),
        key(ANN),
        key(ANN, 201),
    ]
    assert len(set(alone)) == len(alone)


@pytest.mark.slow
def test_calculating_200_channels_for_500_members_is_fast():
    rng = random.Random(1)
    roles = [role(GUILD, VIEW), *(role(1000 + i, some(rng)) for i in range(50))]
    channels = [
        channel(
            5000 + i,
            *(Overwrite(1000 + rng.randrange(50), 0, some(rng), some(rng)) for _ in range(5)),
        )
        for i in range(200)
    ]
    snapshot = guild(tuple(roles), tuple(channels))
    sets = [tuple(sorted(rng.sample(range(1000, 1050), 5))) for _ in range(500)]

    def once() -> float:
        start = thread_time()
        views = build_visibility(snapshot)
        for held in sets:
            visible_channels(views, held, ANN)
        return thread_time() - start

    # This takes about 1 ms on the machine of its author. Resolving each pair takes 120 ms.
    assert min(once() for _ in range(5)) < 0.010


def test_only_a_change_of_access_outdates_the_index() -> None:
    channel = Channel(id=1, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name="a")
    guild = Guild(id=GUILD, name="", owner_id=OWNER)
    before = Snapshot(
        guild=guild, channels={1: channel}, roles={}, members={}, users={}, presences={}
    )
    moved = msgspec.structs.replace(channel, position=5, name="b")

    def outdates(*save, delete=()) -> bool:
        return Commit(GUILD, 1, 1, save, delete).outdates_visibility_index(before)

    assert not outdates(moved)
    assert outdates(moved, role(7))
    assert outdates(moved, delete=[role(7)])
    hidden = (Overwrite(GUILD, 0, 0, VIEW),)
    for change in {"id": 2}, {"type": ChannelType.GUILD_VOICE}, {"overwrites": hidden}:
        assert outdates(msgspec.structs.replace(channel, **change))
