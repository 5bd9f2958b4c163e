"""Member lists: subscriptions, updates and their receivers."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P
from hearth.core.users.models import User
from hearth.net.gateway import saved_sessions
from hearth.net.gateway.member_lists import subscriptions
from hearth.net.gateway.member_lists.subscriptions import FLUSH_INTERVAL_S, MAX_RANGES
from tests.support.harness import wait_until
from tests.support.integration.gateway import (
    ANN,
    BOB,
    BOT,
    CAT,
    FLAGS,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    GatewayEnv,
    MemoryClient,
)
from tests.support.integration.guilds import GuildEnv
from tests.support.unit.gateway import ClientList

UPDATE = "GUILD_MEMBER_LIST_UPDATE"
FIRST = {str(TEXT): [[0, 99]]}
VIEW = str(int(P.VIEW_CHANNEL))
CROWD = range(50_000, 50_300)


class Watcher:
    """A client with its copies of member lists."""

    def __init__(self, gateway_env: GatewayEnv, client: MemoryClient) -> None:
        self.gateway_env = gateway_env
        self.client = client
        self.copies: dict[str, ClientList] = {}
        self.news: list[tuple[str, Any]] = []

    @classmethod
    async def connect(cls, gateway_env: GatewayEnv, user_id: int, **more: Any) -> "Watcher":
        """Open a session of a user."""
        return cls(gateway_env, await gateway_env.connect(f"token{user_id}", **more))

    def take(self) -> None:
        """Read new events, and update the copies."""
        for t, d in self.client.take():
            self.news.append((t, d))
            if t == UPDATE:
                self.copies.setdefault(d["id"], ClientList()).take(d)

    async def ask(self, guild_id: int = GUILD_ID, **d: Any) -> None:
        """Send a subscription."""
        self.client.say((14, {"guild_id": str(guild_id), **d}))
        await self.gateway_env.settle()

    async def next(self, name: str = UPDATE) -> Any:
        """Return the next event of a name, and drop earlier ones."""

        def found() -> bool:
            self.take()
            return any(t == name for t, _ in self.news)

        await wait_until(found)
        at = next(i for i, (t, _) in enumerate(self.news) if t == name)
        d = self.news[at][1]
        del self.news[: at + 1]
        return d

    def names(self) -> set[str]:
        """Return the names of the events since the last call."""
        self.take()
        names = {t for t, _ in self.news}
        self.news.clear()
        return names

    def rows(self, id: str = "everyone") -> list[Any]:
        """Return the rows of a list: group IDs, and member IDs with their status."""
        self.take()
        rows = self.copies[id].window(0, 99)
        return [row if isinstance(row, str) else (int(row[0]), row[4]) for row in rows]


async def test_subscribers_get_a_list_and_its_changes(guild_env: GuildEnv) -> None:
    cat = guild_env.create_user("cat")
    gateway = await guild_env.bob.connect()
    await guild_env.ann.connect()
    while (await guild_env.bob.event("PRESENCE_UPDATE"))["user"]["id"] != str(guild_env.ann.id):
        pass
    await gateway.send(
        14, {"guild_id": str(guild_env.guild), "channels": {str(guild_env.channel): [[0, 99]]}}
    )
    copy = ClientList()
    first = await guild_env.bob.event(UPDATE)
    assert (first["guild_id"], first["id"]) == (str(guild_env.guild), "everyone")
    assert (first["member_count"], first["online_count"]) == (2, 2)
    assert first["groups"] == [{"id": "online", "count": 2}]
    (sync,) = first["ops"]
    assert (sync["op"], sync["range"]) == ("SYNC", [0, 99])
    assert sync["items"][0] == {"group": {"id": "online", "count": 2}}
    result = (await guild_env.bob.get(f"/guilds/{guild_env.guild}/members/{guild_env.ann.id}")).body
    assert sync["items"][1]["member"] == result | {
        "presence": {
            "user": {"id": str(guild_env.ann.id)},
            "status": "online",
            "activities": [],
            "client_status": {"web": "online"},
        }
    }
    copy.take(first)
    guild_env.server.join(guild_env.guild, cat.name)
    while len(copy.window(0, 99)) < 5:
        copy.take(await guild_env.bob.event(UPDATE))
    assert [row if isinstance(row, str) else int(row[0]) for row in copy.window(0, 99)] == [
        "online", guild_env.ann.id, guild_env.bob.id, "offline", cat.id,
    ]  # fmt: skip
    await guild_env.ann.patch(f"/guilds/{guild_env.guild}/members/@me/nick", {"nick": "zoe"})
    moved = await guild_env.bob.event(UPDATE)
    assert [(op["op"], op["index"]) for op in moved["ops"]] == [("DELETE", 1), ("INSERT", 2)]
    await gateway.send(
        14, {"guild_id": str(guild_env.guild), "channels": {str(guild_env.channel): [[9, 0]]}}
    )
    assert await gateway.closed() == 4002


async def test_a_list_contains_members_who_see_the_channel(gateway_env: GatewayEnv) -> None:
    role = Role(id=7, guild_id=GUILD_ID, name="crew", hoist=True, position=1)
    aggregate = await gateway_env.runtime.load_aggregate(GUILD_ID)
    gateway_env.runtime.publish(aggregate, save=[role])
    body = {"type": 1, "deny": VIEW}
    await gateway_env.call(
        "set_channel_permission_overwrite", ANN, body, channel_id=TEXT, overwrite_id=BOT
    )
    await gateway_env.call("add_guild_member_role", ANN, guild_id=GUILD_ID, user_id=BOB, role_id=7)
    ann, bob = await Watcher.connect(gateway_env, ANN), await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST)
    d = await bob.next()
    # The bot does not see the channel. The total counts include all members of the guild.
    assert bob.rows(d["id"]) == ["7", (BOB, "online"), "online", (ANN, "online")]
    assert (d["id"].isdecimal(), d["member_count"]) == (True, 3)
    again = (await gateway_env.connect(f"token{BOB}")).take()[0][1]
    assert again["guilds"][0]["channels"][0]["member_list_id"] == d["id"]
    assert str(BOT) not in str(d)
    await ann.ask(channels=FIRST)
    assert (await ann.next())["ops"] == d["ops"]


async def test_losing_access_to_a_channel_stops_its_list(gateway_env: GatewayEnv) -> None:
    ann, bob = await Watcher.connect(gateway_env, ANN), await Watcher.connect(gateway_env, BOB)
    for item in (ann, bob):
        await item.ask(channels=FIRST)
        await item.next()
    body = {"type": 1, "deny": VIEW}
    where = {"channel_id": TEXT, "overwrite_id": BOB}
    await gateway_env.call("set_channel_permission_overwrite", ANN, body, **where)
    d = await ann.next()
    assert d["id"] != "everyone"
    assert ann.rows(d["id"]) == ["online", (ANN, "online"), "offline", (BOT, "offline")]
    assert UPDATE not in bob.names()
    await gateway_env.call("update_my_nick", ANN, {"nick": "Anna"}, guild_id=GUILD_ID)
    await ann.next()
    assert UPDATE not in bob.names()
    # A new subscription gets no answer, either.
    await bob.ask(channels=FIRST)
    await gateway_env.call("update_my_nick", ANN, {"nick": "Annika"}, guild_id=GUILD_ID)
    await ann.next()
    assert UPDATE not in bob.names()
    # The list returns as soon as the member sees the channel again.
    await gateway_env.call("delete_channel_permission_overwrite", ANN, None, **where)
    assert (await bob.next())["id"] == "everyone"
    await ann.next()
    assert bob.rows() == ann.rows()
    await gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await ann.next()
    assert ann.rows() == ["online", (ANN, "online"), "offline", (BOT, "offline")]
    assert UPDATE not in bob.names()
    # Test a guild without the user, a channel of another guild, and a missing channel.
    await bob.ask(channels=FIRST, members=[str(ANN)], typing=True)
    await bob.ask(OTHER_GUILD_ID, channels={str(OTHER_GUILD_ID + 1): [[0, 99]]})
    await ann.ask(OTHER_GUILD_ID, channels={str(TEXT): [[0, 99]], "5": [[0, 99]]})
    await gateway_env.call("update_my_nick", ANN, {"nick": "Ann"}, guild_id=GUILD_ID)
    await ann.next()
    assert (UPDATE in ann.names(), UPDATE in bob.names()) == (False, False)
    assert gateway_env.gateway.hub.subscriptions.for_session(bob.client.session) == {}


async def test_bots_cannot_subscribe_to_lists(gateway_env: GatewayEnv) -> None:
    bot = await Watcher.connect(gateway_env, BOT, intents=(1 << 9) - 1)
    ann = await Watcher.connect(gateway_env, ANN)
    await ann.ask(channels=FIRST)
    await bot.ask(channels=FIRST)
    bot.client.say((14, "nothing that could be read"), (37, None))
    await ann.next()
    await gateway_env.call("update_my_nick", ANN, {"nick": "Anna"}, guild_id=GUILD_ID)
    await ann.next()
    assert UPDATE not in bot.names()
    assert bot.client.code is None
    assert list(gateway_env.gateway.hub.subscriptions.guilds) == [GUILD_ID]


async def test_closed_sessions_leave_no_subscriptions(gateway_env: GatewayEnv) -> None:
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST, members=[str(ANN)], typing=True)
    assert gateway_env.gateway.hub.subscriptions.typing(GUILD_ID)
    bob.client.goodbye(1000)
    await gateway_env.settle()
    assert gateway_env.gateway.hub.subscriptions.guilds == {}
    assert gateway_env.gateway.hub.subscriptions.typing(GUILD_ID) == ()


async def test_lists_are_updated_at_most_four_times_a_second(gateway_env: GatewayEnv) -> None:
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST)
    await bob.next()
    aggregate, loop = await gateway_env.runtime.load_aggregate(GUILD_ID), asyncio.get_running_loop()
    times: list[float] = []
    for number in range(3):
        for digit in range(20):
            nick = f"n{number}{digit}"
            member = Member(guild_id=GUILD_ID, user_id=ANN, joined_at_ms=1, nick=nick)
            gateway_env.runtime.publish(aggregate, save=[member])
        d = await bob.next()
        times.append(loop.time())
        # Make twenty changes. Only the last one is sent.
        (op,) = [op for op in d["ops"] if op["op"] in ("INSERT", "UPDATE")]
        assert op["item"]["member"]["nick"] == f"n{number}19"
    assert times[2] - times[0] > 2 * FLUSH_INTERVAL_S - 0.05


async def test_a_resumed_session_gets_its_lists_again(gateway_env: GatewayEnv) -> None:
    ann, bob = await Watcher.connect(gateway_env, ANN), await Watcher.connect(gateway_env, BOB)
    for item in (ann, bob):
        await item.ask(channels=FIRST)
        await item.next()
    session_id, seq = bob.client.session.id, bob.client.seq
    bob.client.cut()
    await gateway_env.call("update_my_nick", ANN, {"nick": "Anna"}, guild_id=GUILD_ID)
    await ann.next()
    bob.client = await gateway_env.resume(f"token{BOB}", session_id, seq)
    d = await bob.next()
    assert [op["op"] for op in d["ops"]] == ["SYNC"]
    assert bob.rows() == ann.rows()
    await gateway_env.call("update_my_nick", ANN, {"nick": "Annika"}, guild_id=GUILD_ID)
    assert [op["op"] for op in (await bob.next())["ops"]] == ["UPDATE"]


async def test_subscriptions_survive_a_restart(tmp_path: Path) -> None:
    gateway_env = await GatewayEnv.build()
    for user_id in (ANN, BOB):
        await gateway_env.create_user(user_id)
    await gateway_env.guild(GUILD_ID, ANN, [BOB])
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST, typing=True)
    await bob.next()
    session_id, seq = bob.client.session.id, bob.client.seq
    await gateway_env.gateway.close()
    await saved_sessions.save(gateway_env.gateway, tmp_path / "sessions")
    await gateway_env.stop()
    anew = GatewayEnv(gateway_env.directory, 1)
    await saved_sessions.restore(anew.gateway, [tmp_path / "sessions"])
    await anew.settle()
    again = Watcher(anew, await anew.resume(f"token{BOB}", session_id, seq))
    d = await again.next()
    assert [op["op"] for op in d["ops"]] == ["SYNC"]
    assert again.rows() == ["online", (BOB, "online"), "offline", (ANN, "offline")]
    assert len(anew.gateway.hub.subscriptions.typing(GUILD_ID)) == 1
    await anew.close()


async def test_a_new_display_name_updates_the_lists_of_all_guilds(gateway_env: GatewayEnv) -> None:
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST)
    await bob.next()
    await gateway_env.call("update_my_user", ANN, {"global_name": "Zoe"})
    assert "Zoe" in str((await bob.next())["ops"])


async def test_subscriptions_of_a_session_are_limited(gateway_env: GatewayEnv) -> None:
    guild_ids = range(5000, 5300, 100)
    for guild_id in guild_ids:
        await gateway_env.guild(guild_id, BOB)
    bob = await Watcher.connect(gateway_env, BOB)
    ranges = [[i, i] for i in range(0, 10, 2)]
    # One subscription has many guilds with five ranges of a channel each. Others have five
    # channels.
    for start in range(0, 3):
        guild_id = guild_ids[start]
        channels = {str(guild_id + 1): ranges, **{str(i): ranges for i in range(4)}}
        subscription = {"channels": channels, "typing": True}
        bob.client.say((37, {"subscriptions": {str(guild_id): subscription}}))
        await gateway_env.settle()
    wishes = gateway_env.gateway.hub.subscriptions.for_session(bob.client.session)
    assert sum(wish.ranges for wish in wishes.values()) == MAX_RANGES
    assert [wish.ranges for wish in wishes.values()] == [0, 25, 25]
    assert all(wish.typing for wish in wishes.values())
    # The guild with the oldest subscription is dropped first.
    await bob.ask(guild_ids[1], typing=False)
    await bob.ask(guild_ids[0], channels={str(i): ranges for i in range(5)})
    wishes = gateway_env.gateway.hub.subscriptions.for_session(bob.client.session)
    assert [(i, wish.ranges) for i, wish in wishes.items()] == [
        (guild_ids[2], 0), (guild_ids[1], 25), (guild_ids[0], 25),
    ]  # fmt: skip


async def large_guild(runtimes: int = 1) -> GatewayEnv:
    """Create a large guild of ann with bob, cat, the bot and many offline members."""
    gateway_env = await GatewayEnv.build(runtimes)
    for user_id in (ANN, BOB, CAT):
        await gateway_env.create_user(user_id)
    await gateway_env.create_user(BOT, bot=True, flags=FLAGS)
    await gateway_env.runtime.save([User(id=i, username=f"crowd{i}") for i in CROWD])
    await gateway_env.guild(GUILD_ID, ANN, [BOB, CAT, BOT, *CROWD])
    return gateway_env


async def test_presence_and_typing_in_a_large_guild() -> None:
    gateway_env = await large_guild()
    bob, cat = await Watcher.connect(gateway_env, BOB), await Watcher.connect(gateway_env, CAT)
    bot = await Watcher.connect(gateway_env, BOT, intents=1 << 8 | 1 << 11)
    await bob.ask(channels=FIRST, typing=True, members=[])
    await bob.next()
    ann = await Watcher.connect(gateway_env, ANN)
    d = await bob.next("PRESENCE_UPDATE")
    assert (d["user"]["id"], d["status"], d["guild_id"]) == (str(ANN), "online", str(GUILD_ID))
    await cat.ask(members=[str(ANN), str(CROWD[0]), "5"])
    assert (await cat.next("PRESENCE_UPDATE"))["user"]["id"] == str(ANN)
    for item in (bob, cat, bot):
        item.names()
    ann.client.say((3, {"status": "dnd"}))
    for item in (bob, cat):
        assert (await item.next("PRESENCE_UPDATE"))["status"] == "dnd"
    await gateway_env.call("trigger_typing_indicator", ANN, channel_id=TEXT)
    assert (await bob.next("TYPING_START"))["user_id"] == str(ANN)
    assert bot.names() == {"PRESENCE_UPDATE", "TYPING_START"}
    assert cat.names() == set()
    # Members who do not see the channel get no typing events, and cannot subscribe to its list.
    body = {"type": 1, "deny": VIEW}
    where = {"channel_id": TEXT, "overwrite_id": BOB}
    await gateway_env.call("set_channel_permission_overwrite", ANN, body, **where)
    ann.client.say((3, {"status": "idle"}))
    await gateway_env.settle()
    await gateway_env.call("trigger_typing_indicator", ANN, channel_id=TEXT)
    assert (await cat.next("PRESENCE_UPDATE"))["status"] == "idle"
    assert bob.names().isdisjoint({"PRESENCE_UPDATE", "TYPING_START", UPDATE})
    # After unsubscribing from typing and members, no events arrive.
    await cat.ask(members=[], typing=False)
    assert list(gateway_env.gateway.hub.subscriptions.for_session(cat.client.session)) == []
    await gateway_env.close()


async def test_a_restart_repeats_no_presence_and_loses_none(tmp_path: Path) -> None:
    gateway_env = await large_guild()
    ann, _ = [await gateway_env.connect(f"token{user_id}") for user_id in (ANN, CAT)]
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(members=[str(ANN), str(CAT)])
    await bob.next("PRESENCE_UPDATE")
    ann.say((3, {"status": "dnd"}))
    await gateway_env.settle()
    session_id, seq = bob.client.session.id, bob.client.seq
    await gateway_env.gateway.close()
    await saved_sessions.save(gateway_env.gateway, tmp_path / "sessions")
    await gateway_env.stop()
    anew = GatewayEnv(gateway_env.directory, 1)
    await saved_sessions.restore(anew.gateway, [tmp_path / "sessions"])
    again = await anew.resume(f"token{BOB}", session_id, seq)
    await asyncio.sleep(FLUSH_INTERVAL_S)
    presences = [(d["user"]["id"], d["status"]) for t, d in again.take() if t == "PRESENCE_UPDATE"]
    assert presences == [(str(ANN), "dnd")]
    await anew.close()


async def test_presences_wait_in_a_crowd_but_other_changes_do_not(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(subscriptions, "GUILDS_PER_INTERVAL", 0.001)
    monkeypatch.setattr(subscriptions, "MAX_PRESENCE_INTERVAL_S", 1000)
    await gateway_env.guild(5000, ANN, [BOB])
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST)
    await bob.next()
    await bob.ask(5000, channels={"5001": [[0, 99]]})
    await bob.next()
    await gateway_env.connect(f"token{ANN}")
    assert (await bob.next())["guild_id"] == str(GUILD_ID)
    await gateway_env.call("create_message", ANN, {"content": "x"}, channel_id=5001)
    await asyncio.sleep(FLUSH_INTERVAL_S)
    assert UPDATE not in bob.names()
    await gateway_env.call("update_my_nick", ANN, {"nick": "Annika"}, guild_id=5000)
    assert (await bob.next())["online_count"] == 2


async def test_lists_work_if_another_process_owns_the_guild() -> None:
    gateway_env = await large_guild(2)
    local = await Watcher.connect(gateway_env, BOB)
    there = await Watcher.connect(gateway_env, CAT, gateway=1)
    for item in (local, there):
        await item.ask(channels=FIRST)
        await item.next()
    await gateway_env.call("update_my_nick", ANN, {"nick": "Anna"}, guild_id=GUILD_ID)
    for item in (local, there):
        d = await item.next()
        while "Anna" not in str(d["ops"]):
            d = await item.next()
    assert local.rows() == there.rows()
    await gateway_env.close()


async def test_a_failed_update_is_logged_and_not_sent(
    gateway_env: GatewayEnv, caplog: pytest.LogCaptureFixture
) -> None:
    bob = await Watcher.connect(gateway_env, BOB)
    await bob.ask(channels=FIRST)
    await bob.next()
    aggregate = await gateway_env.runtime.load_aggregate(GUILD_ID)
    nick: Any = 5
    member = Member(guild_id=GUILD_ID, user_id=BOB, joined_at_ms=1, nick=nick)
    gateway_env.runtime.publish(aggregate, save=[member])
    await wait_until(lambda: "member list update failed guild=1000" in caplog.text)
    assert gateway_env.gateway.hub.subscriptions.guilds == {}
    assert UPDATE not in bob.names()
