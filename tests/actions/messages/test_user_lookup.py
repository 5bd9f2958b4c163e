"""Search filters find everybody whom the reader can see, and leak nobody else."""

from typing import Any

import pytest

from hearth.actions.messages import global_search, user_lookup
from hearth.actions.messages.consumers import search
from hearth.actions.messages.search import clear_search_index
from hearth.core.errors import ApiError
from hearth.core.imports.foreign import ForeignUser
from hearth.runtime import rpc
from hearth.store.metadata.queries import user_lookup as queries
from hearth.store.search import fts
from hearth.util.fair_queue import on_behalf_of
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.imported_guild import EVE, GUS, ImportedGuild, single_process
from tests.support.actions.messages import say
from tests.support.actions.threads import PRIVATE, archive_and_evict, start_thread
from tests.support.actions.webhooks import Hook


@pytest.fixture(autouse=True)
def long_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a busy machine from causing partial results."""
    monkeypatch.setattr(global_search, "LEADER_TIMEOUT_S", 60)
    monkeypatch.setattr(global_search, "INDEXING_BUDGET_S", 60)


@pytest.fixture(params=[(8, 8), (0, 8), (0, 0)], ids=["few_channels", "many_channels", "many_dms"])
def channel_count(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Cover all ways in which the index restricts a query to channels."""
    monkeypatch.setattr(fts, "MAX_CHANNEL_TAGS", request.param[0])
    monkeypatch.setattr(fts, "PROBE_AGGREGATE_TAGS", request.param[1])


async def look_up(app: AppHarness, who: int, text: str, **query: Any) -> dict[str, Any]:
    app.clock.seconds += 1
    fields = {"query": text} | {name: str(value).lower() for name, value in query.items()}
    return await app.call("look_up_search_users", who, query=fields)


async def names(app: AppHarness, who: int, text: str, **query: Any) -> list[str]:
    for leader in app.leaders:
        await search.catch_up(leader)
    reply = await look_up(app, who, text, **query)
    assert reply["is_complete"]
    return [found["user"]["username"] for found in reply["users"]]


async def kick(app: AppHarness, user_id: int) -> None:
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=user_id)


@pytest.mark.usefixtures("channel_count")
async def test_imported_authors_need_a_readable_message(app: AppHarness) -> None:
    imported = await ImportedGuild.open(app)
    assert await names(app, ANN, "eve") == []
    await imported.write(EVE)
    await imported.write(EVE, channel_id=HIDDEN)
    await imported.write(GUS, channel_id=HIDDEN)
    for scope in {}, {"guild_id": GUILD}:
        assert await names(app, BOB, "ÉVIE", **scope) == ["eve"]
        assert await names(app, CAT, "gus", **scope) == ["gus"]
        assert await look_up(app, BOB, "gus", **scope) == await look_up(app, BOB, "nobody", **scope)
    assert await names(app, BOB, "") == ["ann", "bob", "cat", "eve"]
    await app.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    assert await names(app, CAT, "gus") == []
    await kick(app, BOB)
    assert await names(app, BOB, "") == await names(app, BOB, "", guild_id=GUILD) == []


async def test_threads_and_age_restrictions_leak_no_author(app: AppHarness) -> None:
    imported = await ImportedGuild.open(app)
    public, private = await start_thread(app, ANN), await start_thread(app, ANN, PRIVATE)
    await imported.write(EVE, channel_id=public)
    await imported.write(GUS, channel_id=private)
    await archive_and_evict(app, public)
    assert [await names(app, BOB, name) for name in ("eve", "gus")] == [["eve"], []]
    await app.call("update_channel", ANN, {"nsfw": True}, channel_id=TEXT)
    assert await names(app, BOB, "eve") == []
    assert await names(app, BOB, "eve", nsfw_guild_id=GUILD) == ["eve"]


async def test_mentions_count_only_for_their_filter(app: AppHarness) -> None:
    imported = await ImportedGuild.open(app)
    await imported.write(EVE, "{}", GUS, channel_id=HIDDEN)
    assert await names(app, CAT, "gus") == await names(app, BOB, "gus", mentioned=True) == []
    assert await names(app, CAT, "gus", mentioned=True) == ["gus"]


async def test_people_who_left_are_found_while_their_messages_exist(app: AppHarness) -> None:
    message = await say(app, BOB, "bye")
    await kick(app, BOB)
    await kick(app, CAT)
    assert [await names(app, ANN, name) for name in ("bo", "cat")] == [["bob"], []]
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=message)
    assert (await look_up(app, ANN, "bob"))["users"] == []  # The index hasn't caught up.


@single_process
async def test_a_claim_moves_the_messages_to_the_account(app: AppHarness) -> None:
    imported = await ImportedGuild.open(app)
    await imported.write(EVE)
    assert await names(app, ANN, "eve") == ["eve"]
    await imported.steer("assign", BOB)
    await imported.read()
    await kick(app, BOB)
    assert [await names(app, ANN, name) for name in ("eve", "bob")] == [[], ["bob"]]


@pytest.mark.low_thresholds
async def test_members_and_dm_partners_need_no_message(app: AppHarness) -> None:
    await app.call("update_guild_member", ANN, {"nick": "Zoë"}, guild_id=GUILD, user_id=CAT)
    dm = int((await app.call("create_dm", ANN, {"recipient_id": str(BOB)}))["id"])
    await kick(app, BOB)
    assert [found["nick"] for found in (await look_up(app, ANN, "zoe"))["users"]] == ["Zoë"]
    assert await names(app, ANN, "bob") == ["bob"]
    assert await names(app, ANN, "", channel_id=dm) == ["ann", "bob"]
    assert await names(app, ANN, "bob", guild_id=GUILD) == []
    assert await names(app, CAT, "", channel_id=dm) == []


async def test_a_closed_dm_names_only_its_authors(app: AppHarness) -> None:
    dm = int((await app.call("create_dm", ANN, {"recipient_id": str(BOB)}))["id"])
    assert await names(app, BOB, "ann", channel_id=dm) == []
    await app.call("create_message", ANN, {"content": "hi"}, channel_id=dm)
    await app.call("delete_channel", BOB, channel_id=dm)
    assert await names(app, BOB, "ann", channel_id=dm) == ["ann"]


@single_process
async def test_a_full_queue_rejects_lookups(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.actions.messages.user_lookup.MAX_PENDING_LOOKUPS", 1)
    with on_behalf_of(ANN):
        async with app.leader.search.user_lookups.turn():
            with pytest.raises(ApiError):
                await look_up(app, ANN, "bob")
    assert await names(app, ANN, "bob") == ["bob"]


@pytest.mark.usefixtures("channel_count")
async def test_webhooks_have_the_name_of_their_newest_readable_message(app: AppHarness) -> None:
    builds, alerts = await Hook.make(app), await Hook.make(app, name="Bug alerts")
    for hook in alerts, builds, builds:
        await hook.post()
    await builds.call("update_webhook_by_token", {"name": "Bunker"})
    await app.call("update_webhook", ANN, {"channel_id": str(HIDDEN)}, webhook_id=builds.id)
    app.take_events()
    await builds.post()
    await app.call("delete_webhook", ANN, webhook_id=alerts.id)
    assert await names(app, BOB, "bu") == ["Builds", "Bug alerts"]
    assert await names(app, CAT, "bu") == ["Bunker", "Bug alerts"]
    assert await names(app, CAT, "bu", mentioned=True) == []
    assert (await look_up(app, CAT, "bunker"))["users"][0]["user"]["discriminator"] == "0000"


@single_process
@pytest.mark.low_thresholds
async def test_a_whole_name_gets_past_every_limit(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(user_lookup, "CANDIDATES_PER_KIND", 2)
    monkeypatch.setattr(user_lookup, "USERS_PER_LOOKUP", 2)
    monkeypatch.setattr(queries, "SCANNED_ACCOUNTS", 1)
    imported = await ImportedGuild.open(app)
    for number, name in enumerate(["jimbob", "bobby", "bobbie", "bob", "bob", "bob", "bo"]):
        await imported.write(ForeignUser(id=(10 + number) << 40, username=name))
    await say(app, BOB, "bye")
    await kick(app, BOB)
    assert (await names(app, ANN, "bo"))[0] == "bo"
    first, _ = (await look_up(app, ANN, "Bob"))["users"]
    assert first["user"]["id"] == str(BOB)


@single_process
async def test_without_an_index_members_are_found(app: AppHarness) -> None:
    await clear_search_index(app.leader)
    reply = await look_up(app, ANN, "bob")
    assert (len(reply["users"]), reply["is_complete"]) == (1, False)


@pytest.mark.parametrize("app", [3], indirect=True)
async def test_a_failing_leader_makes_the_answer_incomplete(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await (await ImportedGuild.open(app)).write(ForeignUser(id=7 << 40, username="bobby"))
    assert await names(app, ANN, "bob") == ["bob", "bobby"]
    handle_call = rpc.handle_call

    async def handle(runtime: Any, frame: bytes) -> bytes:
        return await handle_call(runtime, frame.replace(b"users_in_leader", b"users_in_future"))

    monkeypatch.setattr(rpc, "handle_call", handle)
    reply = await look_up(app, ANN, "bob")
    assert (len(reply["users"]), reply["is_complete"]) == (1, False)
