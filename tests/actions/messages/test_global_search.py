"""The search of all guilds and DMs: titles, paging, missing parts and permissions."""

import asyncio
import random
from contextlib import suppress
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages import global_search
from hearth.actions.messages.consumers import search
from hearth.actions.messages.search import clear_search_index
from hearth.core.errors import INVALID_FORM, SHUTTING_DOWN, ApiError
from hearth.core.guilds.members import Hold
from hearth.core.permissions import P
from hearth.runtime import rpc
from hearth.store.search.fts import FtsIndex
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.messages import say
from tests.support.actions.threads import (
    PRIVATE,
    PUBLIC,
    archive_and_evict,
    edit_thread,
    start_thread,
)
from tests.support.sizes import size


@pytest.fixture(autouse=True)
def long_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a busy machine from causing partial results."""
    monkeypatch.setattr(global_search, "LEADER_TIMEOUT_S", 60)
    monkeypatch.setattr(global_search, "INDEXING_BUDGET_S", 60)


async def find(app: AppHarness, who: int = ANN, **query: Any) -> dict[str, Any]:
    for leader in app.leaders:
        await search.catch_up(leader)
    app.clock.seconds += 10
    return await app.call("global_search", who, query={k: str(v) for k, v in query.items()})


def message_ids(reply: dict[str, Any]) -> list[int]:
    return [int(message["id"]) for (message,) in reply["messages"]]


def ids(objects: list[Any]) -> list[int]:
    return [int(item["id"]) for item in objects]


async def open_dm(app: AppHarness, who: int = ANN, other: int = BOB) -> int:
    return int((await app.call("create_dm", who, {"recipient_id": str(other)}))["id"])


async def create_guild(app: AppHarness, owner: int = ANN) -> tuple[int, int]:
    """Return the IDs of a new guild and its text channel."""
    guild = await app.call("create_my_guild", owner, {"name": "Other"})
    return int(guild["id"]), int(guild["system_channel_id"])


async def test_all_guilds_and_dms_are_searched(app: AppHarness) -> None:
    (guild, channel), dm = await create_guild(app), await open_dm(app)
    here, there, private = [await say(app, ANN, "kiln", id) for id in (TEXT, channel, dm)]
    await app.call("delete_channel", ANN, channel_id=dm)  # This only closes it.
    reply = await find(app, content="kiln")
    assert message_ids(reply) == [private, there, here]
    assert [ids(item["recipients"]) for item in reply["channels"]] == [[BOB]]
    assert message_ids(await find(app, guild_id=guild)) == [there]
    assert message_ids(await find(app, channel_id=dm)) == [private]
    assert message_ids(await find(app, channel_id=TEXT)) == [here]
    nothing = await find(app, CAT, content="absent")
    assert await find(app, CAT, guild_id=guild) == await find(app, CAT, channel_id=dm) == nothing


async def test_titles_match_like_messages(app: AppHarness) -> None:
    sunsets = await start_thread(app, BOB, name="Sunsets at the Café Müller")
    tokyo = await start_thread(app, ANN, name="東京タワー sunsets")
    await archive_and_evict(app, sunsets)
    cases: list[tuple[dict[str, Any], list[int]]] = [
        ({}, [tokyo, sunsets]),
        ({"guild_id": GUILD, "sort_order": "asc"}, [sunsets, tokyo]),
        ({"content": "cafe sun"}, [sunsets]),
        ({"content": '"the cafe"'}, [sunsets]),
        ({"content": "mueller"}, [sunsets]),
        ({"content": "東京"}, [tokyo]),
        ({"content": "sets", "match_title_part": True}, [tokyo, sunsets]),
        ({"content": "ULLE afe", "match_title_part": True}, [sunsets]),
        ({"author_id": BOB}, [sunsets]),
        ({"min_id": sunsets}, [tokyo]),
        ({"max_id": tokyo}, [sunsets]),
        ({"has": "image"}, []),
        ({"channel_id": HIDDEN}, []),
        *(({"content": text}, []) for text in ("sets", '"cafe the"', '"sun"', "%", "", "a " * 500)),
    ]
    for query, expected in cases:
        reply = await find(app, ANN, **{"content": "sunsets", **query})
        assert ids(reply["titles"]) == expected, query
    await edit_thread(app, ANN, tokyo, name="Dawn")
    await app.call("delete_channel", ANN, channel_id=sunsets)
    assert (await find(app, content="sunsets"))["titles"] == []


async def test_omitted_titles_are_reported(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(global_search, "TITLES_PER_SEARCH", 1)
    await start_thread(app, ANN, PRIVATE)
    public = await start_thread(app, ANN)
    for who, has_more in (ANN, True), (BOB, False):
        reply = await find(app, who, content="aside")
        assert (ids(reply["titles"]), reply["has_more_titles"]) == ([public], has_more)


@pytest.mark.parametrize("order", ["desc", "asc", "relevance"])
async def test_pages_stay_stable_while_messages_come_and_go(app: AppHarness, order: str) -> None:
    places = TEXT, (await create_guild(app))[1], await open_dm(app)
    sent = [await say(app, ANN, "kiln" + " hot" * (i % 2), places[i % 3]) for i in range(9)]
    expected = {"asc": sent, "desc": sent[::-1], "relevance": sent[::-2] + sent[-2::-2]}[order]
    query: dict[str, Any] = {"sort_by" if order == "relevance" else "sort_order": order}
    for start in (0, 3, 6):
        reply = await find(app, content="kiln", limit=3, **query)
        assert message_ids(reply) == expected[start : start + 3]
        assert reply["total_results"] == 9 - start
        query["cursor"], (last,) = reply["next_cursor"], reply["messages"][-1]
        at: dict[str, Any] = {"channel_id": int(last["channel_id"]), "message_id": int(last["id"])}
        await app.call("delete_message", ANN, **at)
        for place in () if order == "asc" else places:
            await say(app, ANN, "kiln", place)
    assert query["cursor"] is None
    assert (await find(app, ANN, **query | {"cursor": "999-" + "9" * 19}))["unavailable_ids"] == []
    app.take_events()
    await app.expect_error(INVALID_FORM, "global_search", ANN, query={"cursor": "next"})


async def test_blocked_authors_are_found_only_by_name(app: AppHarness) -> None:
    message = await say(app, BOB, "kiln")
    await app.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    assert message_ids(await find(app)) == []
    assert message_ids(await find(app, author_id=BOB)) == [message]


@pytest.mark.parametrize("fault", ["older", "silent"])
async def test_a_leader_that_does_not_answer_is_reported(
    fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    app, handle_call = await AppHarness.build(2), rpc.handle_call
    dm = await open_dm(app)
    if app.leader_of(dm) is not app.leader_of(ANN):
        await app.move(dm, app.leader_of(ANN))
    _, private = [await say(app, ANN, "kiln", id) for id in (TEXT, dm)]

    async def handle(runtime: Any, frame: bytes) -> bytes:
        if runtime is app.leader and fault == "silent":
            await asyncio.Event().wait()
        return await handle_call(runtime, frame.replace(b"search_in_leader", b"some_newer_thing"))

    with monkeypatch.context() as patch:
        patch.setattr(rpc, "handle_call", handle)
        patch.setattr(global_search, "LEADER_TIMEOUT_S", 0.05 if fault == "silent" else 60)
        reply = await find(app)
    await app.close()
    assert (message_ids(reply), reply["unavailable_ids"]) == ([private], [str(GUILD)])


async def test_a_missing_index_is_reported(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await say(app, ANN, "kiln")
    await clear_search_index(app.leader)
    monkeypatch.setattr(global_search, "INDEXING_BUDGET_S", -1)
    reply = await app.call("global_search", ANN)
    assert (reply["messages"], reply["indexing_ids"]) == ([], [str(GUILD)])


@pytest.mark.parametrize("app", [2], indirect=True)
@pytest.mark.parametrize("fault", ["late", "slow", "moved"])
async def test_one_bad_shard_spares_the_others_of_its_leader(
    app: AppHarness, fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    message, dm = await say(app, ANN, "kiln"), await open_dm(app)
    await app.move(dm, app.leader)
    await say(app, ANN, "kiln", dm)
    await find(app, guild_id=GUILD)
    render_hits = global_search.render_hits

    async def hang(runtime: Any, id: int) -> bool:
        return await (asyncio.Event().wait() if id == dm else search.prepare_search(runtime, id))

    async def fail(scope: Any, keys: Any) -> Any:
        if scope.aggregate.id == dm:
            raise ApiError(SHUTTING_DOWN)
        return await render_hits(scope, keys)

    if fault == "moved":
        monkeypatch.setattr(global_search, "render_hits", fail)
    else:
        monkeypatch.setattr(global_search, "prepare_search", hang)
        monkeypatch.setattr(global_search, "INDEXING_BUDGET_S", 0.01 if fault == "slow" else -1)
    reply = await find(app)
    missing = reply["unavailable_ids" if fault == "moved" else "indexing_ids"]
    assert (message_ids(reply), missing) == ([message], [str(dm)])


@pytest.mark.parametrize("loss", ["delete_guild_member", "delete_guild_member_role"])
async def test_access_that_is_lost_during_a_search_leaks_no_text(
    app: AppHarness, loss: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    await say(app, ANN, "kiln", await start_thread(app, ANN, name="kiln", channel_id=HIDDEN))
    query_index = FtsIndex.find

    async def revoke_first(index: FtsIndex, criteria: Any) -> Any:
        await app.call(loss, ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
        return await query_index(index, criteria)

    monkeypatch.setattr(FtsIndex, "find", revoke_first)
    reply = await find(app, CAT, content="kiln")
    assert reply["total_results"] == 1
    assert "kiln" not in str(reply)


class Scene:
    """Two guilds, their threads and some DMs, in which access changes at random."""

    def __init__(self, app: AppHarness, seed: int) -> None:
        self.app, self.rng = app, random.Random(seed)
        self.guild_of = {TEXT: GUILD, HIDDEN: GUILD}
        self.threads: dict[int, tuple[int, int]] = {}
        """The parent and the owner of each thread."""
        self.dms: list[int] = []
        self.restricted: set[int] = set()

    async def populate(self) -> None:
        app = self.app
        guild, channel = await create_guild(app)
        code = (await app.call("create_channel_invite", ANN, channel_id=channel))["code"]
        await app.call("accept_invite", BOB, code=code)
        body = {"name": "talk", "type": 2}
        voice = int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
        self.guild_of |= {channel: guild, voice: GUILD}
        self.dms = [await open_dm(app, ANN, BOB), await open_dm(app, ANN, CAT)]
        for parent, owner in (TEXT, BOB), (HIDDEN, CAT), (channel, BOB):
            for kind, who in (PUBLIC, owner), (PRIVATE, ANN):
                thread = await start_thread(app, who, kind, name="kiln", channel_id=parent)
                self.threads[thread] = parent, who
        for id in (*self.guild_of, *self.threads, *self.dms):
            for who in (ANN, self.rng.choice([BOB, CAT])):
                with suppress(ApiError):
                    await say(app, who, "kiln", id)

    async def change(self) -> None:
        app, rng = self.app, self.rng
        who, thread = rng.choice([BOB, CAT]), rng.choice([*self.threads])
        channel = rng.choice([*self.guild_of])
        is_on = rng.random() < 0.5
        match rng.choice(["deny", "role", "age", "thread", "archive", "block", "hold", "kick"]):
            case "deny":
                bit = rng.choice([0, P.VIEW_CHANNEL, P.READ_MESSAGE_HISTORY, P.CONNECT])
                body = {"type": 1, "deny": str(bit), "allow": str(P.MANAGE_THREADS * is_on)}
                at: dict[str, Any] = {"channel_id": channel, "overwrite_id": who}
                await app.call("set_channel_permission_overwrite", ANN, body, **at)
            case "role":
                name = "add_guild_member_role" if is_on else "delete_guild_member_role"
                await app.call(name, ANN, guild_id=GUILD, user_id=who, role_id=MODS)
            case "age":
                await app.call("update_channel", ANN, {"nsfw": is_on}, channel_id=channel)
                (self.restricted.add if is_on else self.restricted.discard)(channel)
            case "thread":
                name = "add_thread_member" if is_on else "delete_thread_member"
                await app.call(name, ANN, channel_id=thread, user_id=who)
            case "archive":
                await edit_thread(app, ANN, thread, archived=is_on)
            case "block":
                name = "create_relationship" if is_on else "delete_relationship"
                await app.call(name, who, {"type": 2}, user_id=rng.choice([ANN, BOB, CAT]))
            case "hold" if member := (await app.snapshot()).members.get(who):
                aggregate = await app.leader.load_aggregate(GUILD)
                held = replace(member, holds=rng.choice([0, Hold.RULES, Hold.QUEUE]))
                async with aggregate.call_state.lock:
                    await app.leader.commit(aggregate, save=[held])
            case _ if who in (await app.snapshot()).members:
                await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=who)
            case _:
                await app.join(who)

    async def readable(self, who: int, adult_in: int) -> tuple[list[int], list[int]]:
        """Return the messages and titles that a user gets by opening every channel."""
        relationships = await self.app.call("list_relationships", who)
        blocked = ids([item for item in relationships if item["type"] == 2])
        messages, titles = list[Any](), list[int]()
        for id in (*self.guild_of, *self.threads, *self.dms):
            parent, owner = self.threads.get(id, (id, 0))
            if parent in self.restricted and self.guild_of[parent] != adult_in:
                continue
            with suppress(ApiError):
                history = await self.app.call("list_messages", who, channel_id=id)
                messages += [item for item in history if item["type"] == 0]
                titles += [id] if history and owner and owner not in blocked else []
        allowed = [item for item in messages if int(item["author"]["id"]) not in blocked]
        return sorted(ids(allowed), reverse=True), sorted(titles, reverse=True)


@pytest.mark.parametrize("seed", range(size(1, 30)))
async def test_random_permissions_leak_nothing(app: AppHarness, seed: int) -> None:
    scene = Scene(app, seed)
    await scene.populate()
    for step in range(25):
        for _ in range(4):
            app.clock.seconds += 600
            with suppress(ApiError):
                await scene.change()
        for who in (BOB, CAT):
            adult_in = scene.rng.choice([0, *scene.guild_of.values()])
            reply = await find(app, who, content="kiln", nsfw_guild_id=adult_in)
            messages, titles = await scene.readable(who, adult_in)
            found = message_ids(reply), reply["total_results"], ids(reply["titles"])
            assert found == (messages, len(messages), titles), f"seed {seed}, step {step}"
            places = {int(message["channel_id"]) for (message,) in reply["messages"]}
            assert {*ids(reply["threads"]), *ids(reply["channels"])} <= places
