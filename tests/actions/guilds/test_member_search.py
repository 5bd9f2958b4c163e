"""The search for members by any part of a name, in one guild and in all."""

import asyncio
from typing import Any

import pytest

from hearth.actions.guilds import member_search
from hearth.core.guilds.member_search import NameQuery, fold_names
from hearth.core.guilds.members import Member
from hearth.core.operations import SYSTEM
from hearth.runtime.dispatch import dispatch
from hearth.util.batches import YIELD_BATCH_SIZE
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness


async def rename(app: AppHarness, user_id: int, nick: str, guild_id: int = GUILD) -> None:
    await app.call("update_my_guild_member", user_id, {"nick": nick}, guild_id=guild_id)
    app.take_events()


async def search(app: AppHarness, text: str, who: int = ANN) -> list[tuple[int, int]]:
    """Return the guild and the user of each result."""
    reply: Any = await app.call("search_my_guilds_members", who, query={"query": text})
    assert reply["unavailable_ids"] == []
    return [(int(each["guild_id"]), int(each["member"]["user"]["id"])) for each in reply["members"]]


@pytest.mark.parametrize(
    ("name", "text", "is_match"),
    [
        ("Zoe Kowalski", "kowalski", True),
        ("Zoe Kowalski", "WALS", True),
        ("Zoe Maria Kowalski", "kowalski zoe", True),
        ("Zoe Kowalski", "zoe miller", False),
        ("🌸 Rosa", "rosa", True),
        ("🌸 Rosa", "🌸", True),
        ("Anne Véronique", "veronique", True),
        ("Иван Петров", "петров", True),
        ("山田太郎", "太郎", True),
        ("Zoe", ".*", False),
        ("Zoe", "\u200b", False),
        ("Zoe Kowalski", "  ", False),
        ("Zoe Kowalski", " ", False),
        ("Zoe Kowalski", "\n", False),
    ],
)
def test_any_part_of_a_name_matches(name: str, text: str, is_match: bool) -> None:
    assert (NameQuery(text).rank("user", fold_names("user", name, None)) is not None) == is_match


def test_better_matches_rank_first() -> None:
    best_first = [("ann", "Zed"), ("a", "Ann"), ("b", "Annika"), ("c", "Mary-Ann"), ("d", "Joann")]
    query = NameQuery("ann")
    ranks = [query.rank(user, fold_names(user, name, None)) or (9, 9) for user, name in best_first]
    assert ranks == sorted({*ranks})


async def test_one_guild_is_searched_by_a_part_only_on_request(app: AppHarness) -> None:
    await rename(app, BOB, "Bob Kowalski")
    await rename(app, CAT, "Kowalski")
    body = {"guild_id": GUILD, "query": "kowal"}
    for extra, expected in (
        ({}, [CAT]),
        ({"match_part": True}, [CAT, BOB]),
        ({"match_part": True, "limit": 1}, [CAT]),
    ):
        reply = await app.call("request_guild_members", ANN, body | extra, guild_id=GUILD)
        assert reply["user_ids"] == expected
    query = {"query": "walsk", "limit": "5", "match_part": "true"}
    assert len(await app.call("search_guild_members", ANN, query=query, guild_id=GUILD)) == 2


async def test_only_the_callers_guilds_are_searched(app: AppHarness) -> None:
    other = int((await app.call("create_my_guild", BOB, {"name": "Other"}))["id"])
    await rename(app, BOB, "Secret Otter", other)
    await rename(app, CAT, "Potter")
    assert await search(app, "otter", BOB) == [(other, BOB), (GUILD, CAT)]
    assert len(await search(app, "bob", BOB)) == 1
    assert await search(app, "otter") == [(GUILD, CAT)]
    # The list of guilds can be outdated when it reaches their leader.
    outdated = member_search.LeaderMemberSearch(ANN, [other], "otter")
    handler = member_search.search_members_in_leader
    assert not (await dispatch(app.entry, handler, SYSTEM, {"guild_id": other}, outdated)).members


async def test_names_are_folded_again_only_after_a_change(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert await search(app, "otter") == []
    await rename(app, BOB, "Otter")
    assert await search(app, "otter") == [(GUILD, BOB)]
    await app.call("update_my_user", CAT, {"global_name": "Potter"})
    assert await search(app, "otter") == [(GUILD, BOB), (GUILD, CAT)]
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await search(app, "otter") == [(GUILD, CAT)]
    monkeypatch.delattr("hearth.runtime.caches.members.fold_names")
    assert await search(app, "potter") == [(GUILD, CAT)]


async def test_a_large_guild_neither_stalls_the_loop_nor_hides_the_best(app: AppHarness) -> None:
    aggregate = await app.leader.load_aggregate(GUILD)
    count = 20 * YIELD_BATCH_SIZE
    many = [
        Member(
            guild_id=GUILD,
            user_id=5000 + i,
            joined_at_ms=1,
            nick="Potter" if i < count else "Otter",
        )
        for i in range(count + 1)
    ]
    app.leader.publish(aggregate, save=many)
    body = {"guild_id": GUILD, "query": "otter", "limit": 1, "match_part": True}
    task = asyncio.create_task(app.call("request_guild_members", ANN, body, guild_id=GUILD))
    turns = 0
    while not task.done():
        await asyncio.sleep(0)
        turns += 1
    assert (await task)["user_ids"] == [5000 + count]
    assert turns > 20
    app.leader.publish(aggregate, delete=many)
