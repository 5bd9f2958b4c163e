"""A page gets its guilds' presences in batches, and while it is hidden, only its own."""

import random
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from hearth.core.guilds.members import Member
from hearth.net.gateway import audience, cohorts, ready, saved_sessions
from hearth.net.gateway.focus import presences
from tests.support.actions.ownership import proof
from tests.support.harness import wait_until
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    CAT,
    FLAGS,
    GUILD_ID,
    OTHER_GUILD_ID,
    GatewayEnv,
    MemoryClient,
)

DAN = 14
BATCH = "PRESENCES_UPDATE"


class Page:
    """Bob's page, which keeps statuses as the web client does."""

    def __init__(self, env: GatewayEnv, client: MemoryClient) -> None:
        self.env, self.client = env, client
        self.session_id = client.session.id
        self.statuses: dict[int, str] = {}

    @classmethod
    async def open(cls, env: GatewayEnv) -> "Page":
        client = await env.connect(f"token{BOB}", gateway=-1, batches_presences=True)
        page = cls(env, client)
        await page.read()
        return page

    async def read(self) -> list[tuple[str, Any]]:
        """Return the new events, without waiting for a batch's timer."""
        await self.env.settle()
        self.client.gateway.hub.focus.presences.flush(self.client.session)
        await self.env.settle()
        events = self.client.take()
        for name, data in events:
            if name == "READY":
                for guild in data["guilds"]:
                    self._note(guild["presences"])
            elif name == BATCH:
                if "guild_ids" in data:
                    self.statuses.clear()
                self._note(data["presences"])
        return events

    def _note(self, entries: list[Any]) -> None:
        for entry in entries:
            user_id = int(entry["user"]["id"])
            self.statuses[user_id] = entry["status"]
            if entry["status"] == "offline":
                del self.statuses[user_id]

    async def set_hidden(self, is_hidden: bool) -> dict[str, Any]:
        self.client.say((37, {"subscriptions": {}, "focus": {"hidden": is_hidden}}))
        return dict(await self.read())

    async def resume(self) -> None:
        self.client.cut()
        self.client = await self.env.resume(
            f"token{BOB}", self.session_id, self.client.seq, gateway=-1
        )
        await self.read()


async def build(runtimes: int) -> GatewayEnv:
    env = await GatewayEnv.build(runtimes)
    for user_id in (ANN, BOB, CAT, DAN):
        await env.create_user(user_id)
    await env.guild(GUILD_ID, ANN, [BOB, CAT])
    await env.guild(OTHER_GUILD_ID, ANN, [BOB, DAN])
    return env


@pytest.fixture(params=[1, 2], ids=["leader", "worker"])
async def env(request: pytest.FixtureRequest) -> AsyncIterator[GatewayEnv]:
    env = await build(request.param)
    yield env
    await env.close()


@pytest.fixture
def no_timers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let batches wait until something else sends them."""
    monkeypatch.setattr("hearth.net.gateway.focus.heads.SLOT_S", 1e12)


def set_status(client: MemoryClient, status: str) -> None:
    client.say((3, {"status": status, "since": 0, "activities": [], "afk": False}))


async def test_a_batch_arrives_by_itself(env: GatewayEnv) -> None:
    page = await Page.open(env)
    await env.connect(f"token{ANN}")
    await wait_until(lambda: page.client.names() == [BATCH])


@pytest.mark.usefixtures("no_timers")
async def test_a_batch_has_the_latest_presence_of_each_user_once(env: GatewayEnv) -> None:
    page = await Page.open(env)
    set_status(await env.connect(f"token{ANN}"), "dnd")
    await env.connect(f"token{CAT}")
    [(name, data)] = await page.read()
    assert (name, len(data["presences"])) == (BATCH, 2)
    assert page.statuses == {BOB: "online", ANN: "dnd", CAT: "online"}


async def test_a_hidden_page_gets_only_its_own_presence_until_it_is_shown(env: GatewayEnv) -> None:
    cat = await env.connect(f"token{CAT}")
    page = await Page.open(env)
    assert (await page.set_hidden(True))["FOCUS_UPDATE"]["presences_paused"]
    await env.connect(f"token{ANN}")
    set_status(cat, "invisible")
    assert await page.read() == []
    set_status(page.client, "dnd")
    await page.read()
    assert page.statuses == {BOB: "dnd", CAT: "online"}
    events = await page.set_hidden(False)
    assert [*events] == [BATCH, "FOCUS_UPDATE"]
    assert {*events[BATCH]["guild_ids"]} == {str(GUILD_ID), str(OTHER_GUILD_ID)}
    assert "presences_paused" not in events["FOCUS_UPDATE"]
    assert page.statuses == {BOB: "dnd", ANN: "online"}
    assert [*await page.set_hidden(False)] == ["FOCUS_UPDATE"]


@pytest.mark.usefixtures("no_timers")
async def test_a_waiting_batch_is_sent_before_the_pause(env: GatewayEnv) -> None:
    # Later changes don't update it, so it would overwrite a friend's newer presence.
    page = await Page.open(env)
    await env.connect(f"token{CAT}")
    await env.settle()
    assert [*await page.set_hidden(True)] == [BATCH, "FOCUS_UPDATE"]


@pytest.mark.usefixtures("no_timers")
async def test_no_older_batch_follows_the_full_list(env: GatewayEnv) -> None:
    page = await Page.open(env)
    await page.set_hidden(True)
    set_status(page.client, "dnd")
    await env.settle()
    page.client.say((37, {"subscriptions": {}, "focus": {"hidden": False}}))
    *_, last = (data for name, data in await page.read() if name == BATCH)
    assert "guild_ids" in last


async def test_a_shown_page_gets_no_presences_of_large_guilds(
    env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = await Page.open(env)
    await page.set_hidden(True)
    for module in (audience, presences):
        monkeypatch.setattr(module, "LARGE_GUILD_THRESHOLD", 2)
    await env.connect(f"token{ANN}")
    assert (await page.set_hidden(False))[BATCH] == {"presences": [], "guild_ids": []}


@pytest.mark.usefixtures("no_timers")
@pytest.mark.parametrize("is_hidden", [True, False])
async def test_a_page_is_told_each_time_a_guild_becomes_large(
    env: GatewayEnv, monkeypatch: pytest.MonkeyPatch, is_hidden: bool
) -> None:
    for module in (audience, cohorts, presences):
        monkeypatch.setattr(module, "LARGE_GUILD_THRESHOLD", 3)
    page, other = await Page.open(env), await env.connect(f"token{CAT}")
    await page.set_hidden(is_hidden)
    invite = await env.call("create_channel_invite", ANN, channel_id=GUILD_ID + 1)
    for status in "dnd", "idle":
        set_status(page.client, status)
        await env.settle()
        await env.call("accept_invite", DAN, code=invite.code)
        await env.call("update_guild_member", ANN, {"nick": status}, guild_id=GUILD_ID, user_id=DAN)
        # A waiting batch comes first, because nothing would keep it current.
        waiting, notice = (data for name, data in await page.read() if name == BATCH)
        assert waiting["presences"][0]["status"] == status
        assert notice == {"presences": [], "large_guild_id": str(GUILD_ID)}
        await env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=DAN)
        assert BATCH not in dict(await page.read())
    assert BATCH not in other.names()


async def test_a_page_catches_up_in_a_guild_that_became_small_while_it_was_hidden(
    env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module in (audience, cohorts, presences, ready):
        monkeypatch.setattr(module, "LARGE_GUILD_THRESHOLD", 2)
    page = await Page.open(env)
    await page.set_hidden(True)
    await env.connect(f"token{CAT}")
    await env.call(
        "update_guild",
        ANN,
        {"owner_id": str(CAT)} | await proof(env.runtime, ANN),
        guild_id=GUILD_ID,
    )
    await env.call("delete_guild_member", CAT, guild_id=GUILD_ID, user_id=ANN)
    await env.settle()
    await page.set_hidden(False)
    assert page.statuses == {BOB: "online", CAT: "online"} == (await Page.open(env)).statuses


async def test_a_page_catches_up_in_a_guild_that_it_rejoined_while_hidden(env: GatewayEnv) -> None:
    cat = await env.connect(f"token{CAT}")
    page = await Page.open(env)
    await page.set_hidden(True)
    invite = await env.call("create_channel_invite", ANN, channel_id=GUILD_ID + 1)
    await env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await env.call("accept_invite", BOB, code=invite.code)
    await env.settle()
    set_status(cat, "dnd")
    await page.read()
    assert page.statuses[CAT] == "online"
    await page.set_hidden(False)
    assert page.statuses == {BOB: "online", CAT: "dnd"} == (await Page.open(env)).statuses


async def test_bots_and_other_clients_get_each_presence(env: GatewayEnv) -> None:
    token = await env.create_user(BOT, bot=True, flags=FLAGS)
    member = Member(guild_id=GUILD_ID, user_id=BOT, joined_at_ms=1)
    await env.runtime.save([member], aggregate_id=GUILD_ID)
    bot = await env.connect(token, intents=ALL_INTENTS, batches_presences=True)
    other = await env.connect(f"token{CAT}")
    for client in bot, other:
        client.take()
    await Page.open(env)
    assert bot.names() == other.names() == ["PRESENCE_UPDATE"]


@pytest.mark.usefixtures("no_timers")
@pytest.mark.parametrize(
    ("user_id", "event"), [(CAT, "GUILD_MEMBER_REMOVE"), (BOB, "GUILD_DELETE")]
)
async def test_no_batch_follows_a_kick(env: GatewayEnv, user_id: int, event: str) -> None:
    page = await Page.open(env)
    await env.connect(f"token{CAT}")
    await env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=user_id)
    assert [name for name, _ in await page.read()][:2] == [BATCH, event]


@pytest.mark.usefixtures("no_timers")
async def test_a_shown_page_equals_a_reloaded_one_across_resumes_and_restarts(
    tmp_path: Path,
) -> None:
    rng, page = random.Random(1), await Page.open(await build(1))
    others = {user_id: await page.env.connect(f"token{user_id}") for user_id in (ANN, CAT, DAN)}

    async def restart() -> None:
        await page.env.settle()
        sessions = {user_id: client.session.id for user_id, client in others.items()}
        await page.env.gateway.close()
        await saved_sessions.save(page.env.gateway, tmp_path / "sessions")
        await page.env.stop()
        page.env = GatewayEnv(page.env.directory, 1)
        await saved_sessions.restore(page.env.gateway, [tmp_path / "sessions"])
        for user_id, client in others.items():
            client.take()
            others[user_id] = await page.env.resume(
                f"token{user_id}", sessions[user_id], client.seq
            )
        await page.resume()

    for is_hidden in True, False:
        for interrupt in page.read, page.resume, restart:
            await page.set_hidden(is_hidden)
            for client in others.values():
                statuses = {"online", "idle", "dnd", "invisible"} - {client.session.presence.status}
                set_status(client, rng.choice(sorted(statuses)))
            await interrupt()
            await page.set_hidden(False)
            reloaded = await Page.open(page.env)
            assert page.statuses == reloaded.statuses, (is_hidden, interrupt)
            reloaded.client.goodbye(1000)
    await page.env.close()
