"""Importing through a bot, from the fake Discord API and from another Hearth."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any
from urllib.parse import quote

import aiohttp
import pytest

from tests.support.cli import hearth
from tests.support.fakes.discord_api import MEMBERS_INTENT, FakeDiscord, fake_discord_thread
from tests.support.harness import AdminError, Client, Server, wait_until
from tests.support.integration.discord_import import BotImport, got, history
from tests.support.samples.discord_guild import SampleGuild, sample
from tests.support.sizes import size

# This table was worked out by hand, from the overwrites in `tests/support/samples/discord_guild.py`
# and Discord's documented order. The letters are those of `LETTERS`.
TABLE = """
channel       @everyone muted member artist moderator artist+muted admin
rules         vh        vh    vh     vh     vhm       vh           vhsram
news          vhr       vhr   vhr    vhr    vhsram    vhr          vhsram
introductions vhsr      vh    vhsra  vhsra  vhsram    vh           vhsram
door          vsr       vsr   -      vsra   vhsram    vsra         vhsram
general       vhsr      vh    vhsra  vhsra  vhsram    vh           vhsram
off-topic     vhsr      vh    vhsra  vhsra  vhsram    vh           vhsram
pictures      vhsra     vh    vhsra  vhsra  vhsram    vh           vhsram
no-files      vhsr      vhsr  vhsr   vhsra  vhsrm     vhsra        vhsram
help          vhsr      vh    vhsra  vhsra  vhsram    vh           vhsram
quiet         vhsr      vhsr  vhsra  vhsra  vhsram    vhsra        vhsram
lounge        -         -     vhsra  -      vhsram    -            vhsram
gallery       vhr       vh    vhr    vhsram vhrm      vhsam        vhsram
studio        -         -     -      vhsra  -         vhsra        vhsram
ideas         -         -     vhsra  -      vhsram    -            vhsram
Hangout       vcp       vc    vcp    vcp    vcp       vc           vcp
Club_room     v         v     vcp    v      v         v            vcp
Stage         vcp       vcp   vcp    vcp    vcp       vcp          vcp
moderators    -         -     -      -      vhsram    -            vhsram
log           -         -     -      -      vhrm      -            vhsram
admins        -         -     -      -      -         -            vhsram
kettle        vhsr      vh    vhsra  vhsra  vhsram    vh           vhsram
surprise      -         -     -      -      vhsram    -            vhsram
a_case        -         -     -      -      vhsram    -            vhsram
"""

LETTERS = {
    "v": "VIEW_CHANNEL",
    "h": "READ_MESSAGE_HISTORY",
    "s": "SEND_MESSAGES",
    "r": "ADD_REACTIONS",
    "a": "ATTACH_FILES",
    "m": "MANAGE_MESSAGES",
    "c": "CONNECT",
    "p": "SPEAK",
}


@asynccontextmanager
async def person(server: Server, name: str) -> AsyncIterator[Client]:
    client = server.create_user(name)
    try:
        yield client
    finally:
        await client.close()


async def downloaded(url: str) -> bytes:
    async with aiohttp.ClientSession() as http, http.get(url, raise_for_status=True) as response:
        return await response.read()


def outline(message: Any) -> tuple[Any, ...]:
    """Return what a message at the source and its copy have in common."""
    author = message["author"].get("global_name") or message["author"]["username"]
    return (
        message["id"],
        message.get("type", 0),
        "Bobby" if author == "Bob" else author,  # His nickname.
        # Mentions name the imported authors.
        "<@" in message["content"] or message["content"],
        message.get("pinned", False),
        bool(message.get("edited_timestamp")),
        (message.get("message_reference") or {}).get("message_id"),
        len(message.get("attachments", ())),
        [item["id"] for item in message.get("sticker_items", ())],
        sorted((item["emoji"]["name"], item["count"]) for item in message.get("reactions", ())),
    )


async def assert_arrived(owner: Client, it: SampleGuild) -> None:
    """Compare the whole community with its source."""
    guild = await got(owner, f"/guilds/{it.guild['id']}")
    assert (guild["name"], guild["owner_id"]) == ("Tea Garden", str(owner.id))
    for part in ("roles", "emojis", "stickers"):
        assert {e["id"]: e["name"] for e in guild[part] if e["name"] != "mover"} == {
            e["id"]: e["name"] for e in it.guild[part]
        }
    await downloaded(f"{owner.server.url}/cdn/icons/{guild['id']}/{guild['icon']}.png")
    for name, old in it.channels.items():
        new = await got(owner, f"/channels/{old['id']}")
        for key in ("name", "type", "parent_id", "topic", "available_tags", "applied_tags"):
            assert (new.get(key) or None) == (old.get(key) or None), (name, key)
        if old["type"] not in (4, 15):
            theirs = [outline(item) for item in it.history(name)]
            assert [outline(item) for item in await history(owner, old["id"])] == theirs, name

    general = f"/channels/{it.id('general')}"
    messages = await got(owner, f"{general}/messages?limit=20&after=0")
    [notes] = [f for m in messages for f in m["attachments"] if f["filename"] == "notes.txt"]
    assert await downloaded(notes["url"]) == b"tea " * 50_000
    [card] = [embed for message in messages for embed in message["embeds"]]
    assert card["image"]["url"].startswith(owner.server.url)
    [poll] = [message for message in messages if message.get("poll")]
    voters = await got(owner, f"{general}/polls/{poll['id']}/answers/1")
    assert {user["global_name"] for user in voters["users"]} == {"Ann", "Bobby", "Cat"}
    first = messages[-1]
    reacted = await got(owner, f"{general}/messages/{first['id']}/reactions/{quote('👍')}")
    assert len(reacted) == 9
    await downloaded(
        f"{owner.server.url}/cdn/avatars/{first['author']['id']}/{first['author']['avatar']}.png"
    )
    assert first["id"] in {item["id"] for item in await got(owner, f"{general}/pins")}


async def assert_table(server: Server, it: SampleGuild) -> None:
    """Let a user join for each column of the table, and compare what they may do and see."""
    head, *rows = [line.split() for line in TABLE.strip().splitlines()]
    guild_id = int(it.guild["id"])
    for column, roles in enumerate(head[1:], 1):
        async with person(server, f"p{column}.{guild_id % 10**6}") as who:
            server.join(guild_id, who.name)
            for role in set(roles.split("+")) - {"@everyone"}:
                server.admin_call(
                    "grant_role", {"guild": str(guild_id), "user": who.name, "role": role}
                )
            expected = {row[0].replace("_", " "): row[column] for row in rows}
            found = {name: allowed(server, who, it.channels[name]) for name in expected}
            assert found == expected, roles
            for name in ("general", "door", "lounge", "admins", "surprise"):
                response = await who.get(f"/channels/{it.id(name)}/messages?limit=1")
                reads = response.status == 200 and response.body != []
                assert reads == ("h" in expected[name] and bool(it.history(name))), (roles, name)


def allowed(server: Server, who: Client, channel: Any) -> str:
    def may(letter: str) -> bool:
        request = {"user": who.name, "channel": channel["id"], "permission": LETTERS[letter]}
        return server.admin_call("explain_permission", request)["allowed"]

    return "".join(filter(may, "vcp" if channel["type"] in (2, 13) else "vhsram")) or "-"


def lost(report: Any) -> list[Any]:
    """Return the losses, except those that every import names."""
    expected = "role_of_bot", "channel_denials", "bot_settings_left_out"
    return [loss for loss in report["losses"] if loss["reason"] not in expected]


def assert_clean(server: Server, *secrets: str) -> None:
    assert server.admin_call("check_storage")["faults"] == []
    log = server.log.read_text()
    assert "Traceback" not in log
    assert not any(secret in log for secret in secrets)


@pytest.fixture(scope="module")
def discord() -> Iterator[FakeDiscord]:
    with fake_discord_thread(sample(300)) as served:
        served.window_s = 0.005
        yield served


@pytest.fixture(scope="module")
def server(discord: FakeDiscord, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    running = Server(tmp_path_factory.mktemp("server") / "data", **discord.settings()).start()
    yield running
    assert running.stop() == 0


def test_the_operator_sees_the_bot_or_the_reason(server: Server, discord: FakeDiscord) -> None:
    shown = hearth("admin", "--data", server.data, "import", "bot", stdin=discord.token).stdout
    assert f"{discord.guild_id}  Tea Garden\n" in shown
    assert f"{discord.url}/oauth2/authorize?client_id={discord.client_id}" in shown
    with pytest.raises(AdminError, match=r'"token".*TOKEN_REFUSED'):
        server.admin_call("describe_import_bot", {"token": "a.b.c"})
    with pytest.raises(AdminError, match=r'"address".*ADDRESS_REFUSED'):
        server.admin_call("describe_import_bot", {"token": discord.token, "address": discord.url})


async def test_a_community_comes_over_through_a_revocation_and_follows(
    server: Server, discord: FakeDiscord
) -> None:
    it, first_token = discord.community, discord.token
    async with person(server, "owner") as owner:
        intents, discord.intents = discord.intents, MEMBERS_INTENT
        failed = await BotImport(server, owner, token=first_token).reach("failed")
        assert failed["problem"]["reason"] == "content_intent_missing"
        discord.intents = intents

        move = BotImport(server, owner, token=first_token)
        check = (await move.reach("checked"))["check"]
        assert (check["exact"], lost(check), check["counts"]["channels"]) == (False, [], 20)
        assert 280 < check["counts"]["messages"] < 320

        def revoke(operation: str, request: Any) -> None:
            if operation == "get_answer_voters" and discord.token == first_token:
                discord.revoke()

        discord.before = revoke
        stopped = await move.step("start", "stopped", follow=True)
        assert stopped["problem"]["reason"] == "token_refused"
        assert discord.invalid <= 4  # One request of each channel that was being read.
        await move.step("resume", "following", token=discord.token)

        discord.say("general", "Last call!")
        discord.say("old kettle", "It boils again.")
        discord.revoke()
        done = await move.step("finish", "done", token=discord.token)
        assert (done["done"]["messages"], lost(done)) == (it.message_count, [])
        await assert_arrived(owner, it)
    await assert_table(server, it)
    assert discord.violations == []
    assert_clean(server, first_token, discord.token)


@pytest.mark.timeout(1800)
async def test_many_messages_come_over_through_errors_and_a_kill(tmp_path: Path) -> None:
    count = size(10_000, 100_000)
    it = sample(count, seed=2)
    with fake_discord_thread(it) as discord:
        discord.limit, discord.window_s, discord.per_second = 10, 0.1, 250
        server = Server(tmp_path / "data", **discord.settings()).start()
        async with person(server, "owner") as owner:
            move = BotImport(server, owner, token=discord.token, guild_id=str(discord.guild_id))
            check = (await move.reach("checked"))["check"]
            assert 0.95 * count < check["counts"]["messages"] < 1.05 * count
            checked = discord.requests["list_messages"]
            discord.misbehave(every=41)
            await move.step("start", None)
            await wait_until(lambda: discord.requests["list_messages"] > checked + count // 250)
            discord.expire_links()
            assert discord.violations == []
            server.kill()
            server.start()
            done = await move.reach("done")
            assert (done["done"]["messages"], lost(done)) == (count, [])
            await assert_arrived(owner, it)
        await assert_table(server, it)
        assert discord.violations == []
        assert_clean(server, discord.token)
        assert server.stop() == 0


async def test_another_hearth_is_a_source(tmp_path: Path) -> None:
    it = sample(80, seed=3)
    with fake_discord_thread(it) as discord:
        old = Server(tmp_path / "old", scale=20, **discord.settings()).start()
        allowed_hosts = {"HEARTH_OUTSIDE_ALLOWED_HOSTS": f"127.0.0.1:{old.port}"}
        new = Server(tmp_path / "new", **discord.settings(), **allowed_hosts).start()
        async with person(old, "ann") as ann, person(new, "owner") as owner:
            move = BotImport(old, ann, token=discord.token)
            await move.reach("checked")
            await move.step("start", "done")
            bot = old.bot("mover", "ann", discord.guild_id, permissions=8)
            discord.requests.clear()

            refused = await BotImport(new, owner, token=ann.token, address=old.url).reach("failed")
            assert refused["problem"]["reason"] in ("token_refused", "token_of_person")
            move = BotImport(new, owner, token=bot.token, address=old.url)
            await move.reach("checked")
            assert lost(await move.step("start", "done")) == []
            await assert_arrived(owner, it)
        await assert_table(new, it)
        assert not discord.requests
        for server in (old, new):
            assert_clean(server, bot.token)
            assert server.stop() == 0
