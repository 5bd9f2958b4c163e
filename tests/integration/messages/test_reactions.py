"""Reactions, pins and bulk deletion over HTTP: paths, events by intent, and crashes."""

import asyncio
import random
from pathlib import Path
from urllib.parse import quote

import aiohttp
import pytest

from hearth.core.events.base import Intent
from hearth.core.permissions import P
from tests.support.harness import ApiResponse, Client, Server
from tests.support.integration.guilds import GuildEnv

UP, HEART, FAMILY = "👍", "❤️", "👩‍👩‍👧‍👦"
GUILD = Intent.GUILDS | Intent.GUILD_MESSAGES | Intent.GUILD_MESSAGE_REACTIONS
DIRECT = Intent.DIRECT_MESSAGES | Intent.DIRECT_MESSAGE_REACTIONS
SEED = 20150103


def reaction(channel: int, message: str | int, emoji: str, who: str | int = "@me") -> str:
    """Return the path of a reaction, encoded as clients do it."""
    return f"/channels/{channel}/messages/{message}/reactions/{quote(emoji, safe='')}/{who}"


async def react(who: Client, channel: int, message: str | int, emoji: str) -> None:
    response = await who.put(reaction(channel, message, emoji))
    assert (response.status, response.body) == (204, None), response.body


async def test_reactions_are_added_listed_and_removed(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    sent = await guild_env.say(guild_env.ann, "hi")
    for emoji in (UP, HEART, FAMILY, "1️⃣", "🇩🇪"):
        await react(guild_env.ann, guild_env.channel, sent["id"], emoji)
        event = await gateway.event("MESSAGE_REACTION_ADD")
        member = event.pop("member")
        assert (member["user"]["id"], member["roles"]) == (str(guild_env.ann.id), [])
        assert event == {
            "user_id": str(guild_env.ann.id),
            "channel_id": str(guild_env.channel),
            "message_id": sent["id"],
            "guild_id": str(guild_env.guild),
            "message_author_id": str(guild_env.ann.id),
            "emoji": {"id": None, "name": emoji},
            "burst": False,
            "type": 0,
        }
    read = (await guild_env.bob.get(f"/channels/{guild_env.channel}/messages/{sent['id']}")).body
    assert [r["emoji"]["name"] for r in read["reactions"]] == [UP, HEART, FAMILY, "1️⃣", "🇩🇪"]
    path = reaction(guild_env.channel, sent["id"], HEART, "").rstrip("/")
    assert [user["id"] for user in (await guild_env.bob.get(path)).body] == [str(guild_env.ann.id)]
    await guild_env.ann.delete(reaction(guild_env.channel, sent["id"], HEART))
    event = await gateway.event("MESSAGE_REACTION_REMOVE")
    assert (event["emoji"]["name"], event["user_id"]) == (HEART, str(guild_env.ann.id))
    assert (await guild_env.bob.get(path)).body == []
    assert (await guild_env.ann.delete(path)).status == 204
    assert (
        await guild_env.ann.delete(reaction(guild_env.channel, sent["id"], UP, guild_env.ann.id))
    ).status == 204
    await guild_env.ann.delete(f"/channels/{guild_env.channel}/messages/{sent['id']}/reactions")
    event = await gateway.event("MESSAGE_REACTION_REMOVE_ALL")
    assert event == {
        "channel_id": str(guild_env.channel),
        "message_id": sent["id"],
        "guild_id": str(guild_env.guild),
    }
    assert "MESSAGE_REACTION_REMOVE_EMOJI" not in gateway.names()


@pytest.mark.parametrize("emoji", ["hello", "a", "name:", "%", "👍👍", "/"])
async def test_invalid_emojis_are_rejected(guild_env: GuildEnv, emoji: str) -> None:
    sent = await guild_env.say(guild_env.ann, "hi")
    response = await guild_env.ann.put(reaction(guild_env.channel, sent["id"], emoji))
    assert response.status == 404
    assert response.code in (10014, 0)


async def test_reaction_events_need_their_intent(guild_env: GuildEnv) -> None:
    deaf, bot = guild_env.bot(), guild_env.bot(P.MANAGE_MESSAGES | P.PIN_MESSAGES)
    without = await deaf.connect(intents=int(GUILD & ~Intent.GUILD_MESSAGE_REACTIONS))
    gateway = await bot.connect(intents=int(GUILD))
    first, second = (
        await guild_env.say(guild_env.bob, "one"),
        await guild_env.say(guild_env.bob, "two"),
    )
    await react(guild_env.bob, guild_env.channel, first["id"], UP)
    path = f"/channels/{guild_env.channel}/messages"
    assert (await bot.put(f"{path}/pins/{first['id']}")).status == 204
    ids = [first["id"], second["id"]]
    assert (await bot.post(f"{path}/bulk-delete", {"messages": ids})).status == 204
    event = await gateway.event("MESSAGE_REACTION_ADD")
    assert event["emoji"]["name"] == UP
    for one in (gateway, without):
        update = await one.event("MESSAGE_UPDATE")
        assert (update["pinned"], update["content"]) == (True, "")
        pins = await one.event("CHANNEL_PINS_UPDATE")
        assert pins.keys() == {"guild_id", "channel_id", "last_pin_timestamp"}
        bulk = await one.event("MESSAGE_DELETE_BULK")
        assert (bulk["ids"], bulk["guild_id"]) == (ids, str(guild_env.guild))
    assert "MESSAGE_REACTION_ADD" not in without.names()


async def test_events_go_only_to_readers_of_the_channel(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.bob.id}"
    body = {"type": 1, "allow": "0", "deny": str(P.VIEW_CHANNEL)}
    assert (await guild_env.ann.put(path, body)).status == 204
    other = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", {"name": "seen"})).body
    gateway = await guild_env.bob.connect()
    sent = await guild_env.say(guild_env.ann, "hidden")
    await react(guild_env.ann, guild_env.channel, sent["id"], UP)
    await guild_env.ann.put(f"/channels/{guild_env.channel}/messages/pins/{sent['id']}")
    await guild_env.ann.delete(f"/channels/{guild_env.channel}/messages/{sent['id']}/reactions")
    assert (await guild_env.bob.put(reaction(guild_env.channel, sent["id"], UP))).code == 50001
    assert (await guild_env.bob.get(f"/channels/{guild_env.channel}/messages/pins")).code == 50001
    await guild_env.ann.post(f"/channels/{other['id']}/messages", {"content": "end"})
    assert (await gateway.event("MESSAGE_CREATE"))["content"] == "end"
    names = {"MESSAGE_UPDATE", "MESSAGE_REACTION_ADD", "MESSAGE_REACTION_REMOVE_ALL"}
    assert not {*gateway.names()} & {*names, "CHANNEL_PINS_UPDATE"}


async def test_reactions_and_pins_in_a_dm(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    gateway = await bot.connect(intents=int(DIRECT))
    user = await guild_env.bob.connect()
    deaf = await guild_env.bot().connect(intents=int(GUILD))
    dm = (await bot.post("/users/@me/channels", {"recipient_id": str(guild_env.bob.id)})).body
    channel = int(dm["id"])
    sent = (await guild_env.bob.post(f"/channels/{channel}/messages", {"content": "hi"})).body
    await react(guild_env.bob, channel, sent["id"], UP)
    for one in (gateway, user):
        event = await one.event("MESSAGE_REACTION_ADD")
        assert event["message_id"] == sent["id"]
        assert not {"guild_id", "member"} & event.keys()
    # Both participants can pin messages. Neither can remove the other's reactions or delete in
    # bulk.
    assert (await bot.put(f"/channels/{channel}/messages/pins/{sent['id']}")).status == 204
    for one in (gateway, user):
        assert (await one.event("MESSAGE_UPDATE"))["pinned"] is True
        event = await one.event("CHANNEL_PINS_UPDATE")
        assert "guild_id" not in event
    result = (await guild_env.bob.get(f"/channels/{channel}")).body
    assert result["last_pin_timestamp"] == event["last_pin_timestamp"]
    page = (await guild_env.bob.get(f"/channels/{channel}/messages")).body
    assert [item["type"] for item in page] == [6, 0]
    assert "guild_id" not in page[0]["message_reference"]
    theirs = reaction(channel, sent["id"], UP, guild_env.bob.id)
    assert (await bot.delete(theirs)).code == 50003
    ids = [item["id"] for item in page]
    path = f"/channels/{channel}/messages/bulk-delete"
    assert (await guild_env.bob.post(path, {"messages": ids})).code == 50003
    await guild_env.bob.delete(reaction(channel, sent["id"], UP))
    assert "guild_id" not in await gateway.event("MESSAGE_REACTION_REMOVE")
    assert not {"MESSAGE_REACTION_ADD", "CHANNEL_PINS_UPDATE"} & {*deaf.names()}


async def test_pins_are_added_listed_and_removed(guild_env: GuildEnv) -> None:
    sent = await guild_env.say(guild_env.bob, "keep")
    path = f"/channels/{guild_env.channel}/messages/pins"
    assert (await guild_env.bob.put(f"{path}/{sent['id']}")).code == 50013
    assert (await guild_env.ann.put(f"{path}/{sent['id']}")).status == 204
    found = (await guild_env.bob.get(path)).body
    assert found["has_more"] is False
    assert [item["message"]["id"] for item in found["items"]] == [sent["id"]]
    before = quote(found["items"][0]["pinned_at"])
    assert (await guild_env.bob.get(f"{path}?before={before}&limit=1")).body["items"] == []
    assert (await guild_env.bob.get(f"{path}?before=x")).code == 50035
    old = (await guild_env.bob.get(f"/channels/{guild_env.channel}/pins")).body
    assert [item["id"] for item in old] == [sent["id"]]
    assert (
        await guild_env.ann.delete(f"/channels/{guild_env.channel}/pins/{sent['id']}")
    ).status == 204
    assert (await guild_env.bob.get(path)).body == {"items": [], "has_more": False}


async def test_reactions_have_their_own_rate_limit(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", scale=1.0).start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    sent = (await ann.post(f"/channels/{channel}/messages", {"content": "hi"})).body
    responses: list[ApiResponse] = await asyncio.gather(
        *(ann.put(reaction(channel, sent["id"], emoji)) for emoji in (UP, HEART, FAMILY))
    )
    limited = [answer for answer in responses if answer.status == 429]
    assert limited
    assert 0 < limited[0].body["retry_after"] <= 0.25
    await ann.close()
    assert server.stop() == 0


async def test_confirmed_reactions_survive_crashes(tmp_path: Path) -> None:
    """After each kill -9, all confirmed reactions exist, and their counts are correct."""
    chance = random.Random(SEED)
    server = Server(tmp_path / "data").start()
    users = [server.create_user(f"person{i}") for i in range(3)]
    guild, channel = server.guild("Den", users[0].name)
    for user in users[1:]:
        server.join(guild, user.name)
    path = f"/channels/{channel}/messages"
    ids = [(await users[0].post(path, {"content": "hi"})).body["id"] for _ in range(3)]
    emojis = [chr(0x1F600 + number) for number in range(4)]
    acked: dict[tuple[Client, str, str], bool | None] = {}

    async def work(person: Client, count: int, enough: asyncio.Event) -> None:
        """Change the user's reactions one by one. None means that the result is unknown."""
        own = random.Random(f"{SEED}{person.name}{count}")
        while True:
            key = (person, own.choice(ids), own.choice(emojis))
            adds = own.random() < 0.6
            acked[key] = None
            where = reaction(channel, key[1], key[2])
            try:
                answer = await (person.put(where) if adds else person.delete(where))
            except aiohttp.ClientError:
                return
            assert answer.status == 204, answer.body
            acked[key] = adds
            count -= 1
            if not count:
                enough.set()

    for _ in range(5):
        enough = asyncio.Event()
        work_of = [
            asyncio.create_task(work(user, chance.randint(10, 60), enough)) for user in users
        ]
        await asyncio.wait_for(enough.wait(), 20)
        await asyncio.to_thread(server.kill)
        await asyncio.gather(*work_of)
        await asyncio.to_thread(server.start)
        checked = await asyncio.to_thread(server.admin_call, "check_storage")
        assert checked["faults"] == [], f"seed {SEED}"
        for user in users:
            page = (await user.get(path)).body
            shown = {
                (user, message["id"], item["emoji"]["name"])
                for message in page
                for item in message.get("reactions", [])
                if item["me"]
            }
            for key, there in acked.items():
                if key[0] is user and there is not None:
                    assert (key in shown) is there, f"seed {SEED}"
    for user in users:
        await user.close()
    assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()
