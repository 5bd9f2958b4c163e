"""A `MemberTable` behaves like a dict of members, in a fraction of its memory."""

import random
import tracemalloc

import pytest
from msgspec.structs import replace

from hearth.core.guilds.member_table import (
    MemberTable,
    copy_members,
    page_member_ids,
    peek_member,
    scan_join_times,
    scan_traits,
)
from hearth.core.guilds.members import Member

FIRST_ID = 1 << 60
ROLES = (), (1,), (1, 2)


def build(user_ids):
    """Return a table and an equal dict, in which the members share three templates."""
    table, plain, templates = MemberTable(), {}, {}
    for user_id in user_ids:
        roles = ROLES[user_id % len(ROLES)]
        member = Member(guild_id=1, user_id=user_id, joined_at_ms=user_id % 99, roles=roles)
        table.pack(user_id, member.joined_at_ms, templates.setdefault(member.roles, member))
        plain[user_id] = member
    return table, plain


def assert_equal(table, plain, probes):
    assert (len(table), [*table], [*table.items()]) == (len(plain), [*plain], [*plain.items()])
    assert [*reversed(copy_members(table))] == [*reversed(plain.values())]
    traits = [(i, member.nick, member.roles) for i, member in scan_traits(table)]
    assert traits == [(i, member.nick, member.roles) for i, member in plain.items()]
    assert [*scan_join_times(table)] == [member.joined_at_ms for member in plain.values()]
    page = sorted(user_id for user_id in plain if user_id > probes[0])[:5]
    assert page_member_ids(table, probes[0], 5) == page_member_ids(plain, probes[0], 5) == page
    for some in ({*probes}, {probes[0]}, dict.fromkeys(probes).keys()):
        assert table.keys() & some == some & table.keys() == plain.keys() & some
    for user_id in probes:
        assert (user_id in table) == (user_id in plain)
        assert peek_member(table, user_id) == table.get(user_id) == plain.get(user_id)


@pytest.mark.parametrize("seed", range(5))
def test_joins_changes_and_departures_give_the_same_members_as_in_a_dict(seed):
    rng = random.Random(seed)
    table, plain = build(range(10, 70, 2))
    for step in range(200):
        copy, before = copy_members(table), [*plain.values()]
        user_id = rng.randrange(80)
        if rng.random() < 0.5:
            assert table.pop(user_id, None) == plain.pop(user_id, None)
        else:
            member = Member(guild_id=1, user_id=user_id, joined_at_ms=step, nick=f"n{step}")
            table[user_id] = plain[user_id] = member
        if rng.random() < 0.1:
            table.prune([])
        assert_equal(table, plain, [*rng.sample(range(80), 10), user_id, None, 1 << 70])
        assert [*copy] == before
        assert (copy == copy_members(table)) == (before == [*plain.values()])


def test_a_change_of_a_templates_member_does_not_reach_the_others():
    table, plain = build([3, 6, 9])
    table[3] = plain[3] = replace(plain[3], roles=(7,))
    assert_equal(table, plain, [3, 6, 9])


def test_rows_out_of_order_are_found():
    assert_equal(*build([5, 9, 2, 7]), [2, 5, 7, 9])


def test_scans_and_pruned_lookups_leave_members_packed():
    user_ids = range(FIRST_ID, FIRST_ID + 2000)
    tracemalloc.start()
    try:
        table = build(user_ids)[0]
        online = table[FIRST_ID + 5]
        assert all(table[user_id] for user_id in user_ids)
        table.prune([online.user_id])
        assert all(table.values())
        assert all(peek_member(table, user_id) for user_id in user_ids)
        size = tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()
    assert size / len(user_ids) < 35
    assert table[online.user_id] is online
