"""The member cache follows every change of members and users."""

import json
from random import Random

import msgspec
import pytest
from msgspec.structs import replace

from hearth.core.guilds.member_table import with_role_or_nick
from hearth.core.guilds.members import member_object
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness


async def names(app: AppHarness, *user_ids: int) -> dict[int, tuple[str | None, str | None]]:
    """Return the nicknames and display names in the first chunk."""
    snapshot = await app.snapshot()
    chunk = app.entry.aggregates[GUILD].member_cache.chunk(snapshot, 0, [*user_ids])
    return {
        int(member["user"]["id"]): (member["nick"], member["user"]["global_name"])
        for member in json.loads(chunk.to_array())
    }


async def test_a_chunk_is_never_stale(app: AppHarness) -> None:
    assert [*await names(app, ANN, CAT)] == [ANN, CAT]
    assert [*await names(app, ANN, BOB)] == [ANN, BOB]
    await app.call("update_guild_member", ANN, {"nick": "Bo"}, guild_id=GUILD, user_id=BOB)
    assert (await names(app, ANN, BOB))[BOB] == ("Bo", None)
    await app.call("update_my_user", BOB, {"global_name": "Robert"})
    assert (await names(app, ANN, BOB))[BOB] == ("Bo", "Robert")
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    assert [*await names(app, ANN, BOB)] == [ANN]


async def test_a_chunk_is_encoded_once_until_it_is_pruned(app: AppHarness) -> None:
    snapshot = await app.snapshot()
    guild = app.entry.aggregates[GUILD]
    first = guild.member_cache.chunk(snapshot, 0, [ANN, BOB]).to_array()
    assert guild.member_cache.chunk(snapshot, 0, [ANN, BOB]).to_array() is first
    guild.prune(app.clock.now())
    second = guild.member_cache.chunk(snapshot, 0, [ANN, BOB]).to_array()
    assert second == first
    assert second is not first


async def test_a_partial_replica_is_read_again(app: AppHarness) -> None:
    full = await app.snapshot()
    cache = app.entry.aggregates[GUILD].member_cache
    partial = replace(full, members={}, is_partial=True)
    assert cache.sorted_ids(partial) == []
    partial.members.update(full.members)
    partial.is_partial = False
    assert cache.sorted_ids(partial) == [ANN, BOB, CAT]


async def change_something(app: AppHarness, random: Random) -> None:
    """Change a member, a user or a cache in one of the ways that a server does."""
    user_id, name = random.choice([BOB, CAT]), random.choice([None, "one", "two"])
    member = (await app.snapshot()).members.get(user_id)
    guild, home = await app.leader.load_aggregate(GUILD), app.leader_of(user_id)
    (user,) = await home.metadata.users([user_id])
    match random.choice(["edit", "leave", "rename", "refresh", "evict", "load", "prune"]):
        case _ if member is None:
            await app.join(user_id)
        case "edit":
            edited = replace(member, nick=name, roles=random.choice([(), (MODS,)]))
            async with guild.call_state.lock:
                await app.leader.commit(guild, save=[edited])
        case "leave":
            async with guild.call_state.lock:
                await app.leader.commit(guild, delete=[member])
        case "rename":
            home.publish(home.user_aggregate(user_id), [replace(user, global_name=name)])
        case "refresh":
            await app.entry.users.refresh([user_id])
        case "evict":
            app.entry.users.sweep({ANN})
        case "load":
            await app.entry.users.load([BOB, CAT])
        case _:
            app.entry.aggregates[GUILD].prune(app.clock.now())


@pytest.mark.parametrize("seed", range(2))
async def test_cached_results_equal_uncached_ones(app: AppHarness, seed: int) -> None:
    random = Random(seed)
    for _ in range(150):
        await change_something(app, random)
        snapshot = await app.snapshot()
        cache, members = app.entry.aggregates[GUILD].member_cache, snapshot.members
        assert cache.sorted_ids(snapshot) == sorted(members)
        assert [*with_role_or_nick(members)] == [m for m in members.values() if m.roles or m.nick]
        for index, ids in enumerate([[ANN, BOB], [CAT], random.sample([ANN, BOB, CAT], 2)]):
            expected = [member_object(members[i], app.entry.user(i)) for i in ids if i in members]
            assert cache.chunk(snapshot, index, ids).to_array() == msgspec.json.encode(expected)


async def test_pruning_frees_the_members_of_a_small_guild(app: AppHarness) -> None:
    guild = await app.entry.load_aggregate(GUILD)
    member = guild.snapshot.members[ANN]
    first = guild.member_json(member)
    assert guild.member_json(member) is first
    guild.member_cache.prune()
    assert guild.member_json(member) is not first


async def test_pruning_keeps_the_members_of_a_large_guild(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.runtime.caches.members._MAX_PRUNED_MEMBERS", 0)
    guild = await app.entry.load_aggregate(GUILD)
    member = guild.snapshot.members[ANN]
    first = guild.member_json(member)
    guild.member_cache.prune()
    assert guild.member_json(member) is first


async def test_pruning_keeps_the_bots(app: AppHarness) -> None:
    guild = await app.leader.load_aggregate(GUILD)
    bots = guild.member_cache.bots(guild.snapshot)
    guild.member_cache.prune()
    assert guild.member_cache.bots(guild.snapshot) is bots


async def test_a_shared_empty_table_takes_no_rows(app: AppHarness) -> None:
    snapshot = await app.snapshot()
    assert snapshot.sounds is snapshot.stickers
    with pytest.raises(TypeError, match="shared"):
        snapshot.sounds[1] = None
