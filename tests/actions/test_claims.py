"""The proofs of a claim, and the invitation for the old community."""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator
from typing import Any

import pytest
from yarl import URL

from hearth.actions.imports.claim_secrets import forget_old_bots
from hearth.actions.imports.proofs import redirect_uri
from hearth.core.errors import UNKNOWN_CHANNEL, UNKNOWN_INVITE
from hearth.core.imports.foreign import ForeignBan, ForeignUser
from hearth.core.models.channels import Channel
from hearth.core.operations import ANONYMOUS, Principal
from tests.actions.house import ANN, BOB, CAT, GUILD, House
from tests.actions.imported import EVE, GUS, Imported, fault, one_world
from tests.discord_sample import sample
from tests.discord_stand_in import StandIn, stand_in_thread

NOBODY = 0


@pytest.fixture(scope="module")
def _discord() -> Iterator[StandIn]:
    with stand_in_thread(sample(messages=0)) as running:
        yield running


@pytest.fixture
def discord(_discord: StandIn) -> StandIn:
    _discord.direct.clear()
    _discord.no_direct.clear()
    return _discord


@pytest.fixture
async def old(house: House, discord: StandIn) -> AsyncIterator[Imported]:
    """Return a guild with a bot, in which dan from the stand-in has written one message."""
    house.owner.discord = discord.service
    house.principals[NOBODY] = ANONYMOUS
    made = await Imported.open(house, foreign_id=discord.guild_id, token=discord.token)
    await made.write(ForeignUser(id=discord.community.id("dan"), username="dan"))
    yield made
    assert discord.violations == []


async def send_code(old: Imported, discord: StandIn, who: int = BOB) -> str:
    await old.claim(who, "send_code", username="@Dan")
    to, text = discord.direct[-1]
    assert to == discord.community.id("dan")
    assert "Never pass the code on" in text
    return re.findall(r"\d{8}", text)[0]


def enter(old: Imported, code: str, who: int = BOB) -> Any:
    return old.claim(who, "code", username="dan", secret=code)


async def test_a_code_works_for_the_person_who_asked(old: Imported, discord: StandIn) -> None:
    code = await send_code(old, discord)
    assert "`bob`" in discord.direct[0][1]
    for _ in range(6):
        assert await fault(enter(old, code, CAT)) == "CODE_EXPIRED"
    assert (await enter(old, f" {code[:4]} {code[4:]}"))["result"] == "claimed"
    assert await old.writers() == ["bob"]
    assert await fault(old.claim(CAT, "send_code", username="dan")) == "AUTHOR_CLAIMED"
    await old.steer("release", of=discord.community.id("dan"))
    assert await fault(enter(old, code)) == "CODE_EXPIRED"


@one_world
async def test_codes_limit_guesses_and_messages(old: Imported, discord: StandIn) -> None:
    code, clock = await send_code(old, discord), old.house.clock
    guesses = await asyncio.gather(*(fault(enter(old, "1")) for _ in range(8)))
    assert guesses.count("CODE_WRONG") == 5
    assert await fault(enter(old, code)) == "CODE_EXPIRED"
    for pause_s in (60, 600, 3600, 86_400):
        clock.seconds += pause_s - 1
        assert await fault(send_code(old, discord, CAT)) == "CODE_TOO_SOON"
        clock.seconds += 1
        code = await send_code(old, discord)
    clock.seconds += 15 * 60
    assert await fault(enter(old, code)) == "CODE_EXPIRED"
    assert len(discord.direct) == 5


@one_world
async def test_a_bot_that_cannot_write_is_explained(old: Imported, discord: StandIn) -> None:
    discord.no_direct.add(discord.community.id("dan"))
    assert await fault(send_code(old, discord)) == "CODE_NOT_DELIVERED"
    assert await fault(old.claim(BOB, "send_code", username="zoe")) == "AUTHOR_NOT_FOUND"
    old.house.clock.seconds += 90 * 86_400
    assert await fault(send_code(old, discord)) == "PROOF_NOT_OFFERED"
    await forget_old_bots(old.world)
    assert [each.bot_token for each in await old.world.directory.origins()] == [None]


async def test_a_login_belongs_to_its_session(old: Imported, discord: StandIn) -> None:
    assert await fault(old.claim(BOB, "start_login")) == "PROOF_NOT_OFFERED"
    old.world.settings.discord_login = discord.client_id, discord.client_secret
    state = URL((await old.claim(BOB, "start_login"))["url"]).query["state"]

    def finish(who: int, name: str) -> Any:
        code = discord.code_for(name, redirect_uri(old.world.settings.origin))
        return old.claim(who, "login", secret=code, state=state)

    assert await fault(finish(CAT, "dan")) == "LOGIN_FAILED"
    old.house.principals[BOB] = Principal(kind="user", user_id=BOB, token=b"other session")
    assert await fault(finish(BOB, "dan")) == "LOGIN_FAILED"
    del old.house.principals[BOB]
    assert await fault(old.claim(BOB, "login", secret="made up", state=state)) == "LOGIN_FAILED"
    assert await fault(finish(BOB, "fay")) == "NOT_AN_AUTHOR"
    assert (await finish(BOB, "dan"))["author"]["username"] == "dan"
    assert await old.writers() == ["bob"]


async def test_requests_wait_for_an_administrator(house: House) -> None:
    old = await Imported.open(house)
    await old.write(EVE)
    for who in (BOB, CAT, ANN):
        house.clock.seconds += 1
        assert (await old.claim(who, "request", note="It is me"))["result"] == "requested"
    await old.steer("decline", CAT, by=CAT)
    requests = (await old.listed())["requests"]
    assert [(r["user"]["username"], r["proof"]) for r in requests] == [("bob", None), ("ann", None)]
    assert await old.writers() == ["eve"]
    await old.steer("assign", BOB)
    assert (await old.listed())["requests"] == []
    (mine,) = (await house.call("list_my_claims", BOB, guild_id=GUILD))["authors"]
    assert (mine["author"]["username"], mine["claimed"]) == ("eve", True)
    assert await fault(old.steer("assign", CAT)) == "AUTHOR_CLAIMED"


@one_world
async def test_an_administrator_gives_nobody_messages_unasked(house: House) -> None:
    old = await Imported.open(house)
    await old.write(EVE)
    await old.claim(CAT, "request")
    house.told()
    await old.claim(BOB, "request")
    await old.steer("decline", BOB, by=BOB)
    assert house.told() == ["CLAIM_REQUESTS_UPDATE"] * 2
    body, at = {"step": "assign", "user_id": BOB}, {"guild_id": GUILD, "author_id": EVE.id}
    assert await fault(house.call("steer_imported_author", ANN, body, **at)) == "NOT_REQUESTED"
    assert await old.writers() == ["eve"]


@one_world
async def test_a_banned_author_needs_an_administrator(house: House) -> None:
    old = await Imported.open(house)
    bans = [ForeignBan(user=EVE, reason="spam"), ForeignBan(user=GUS)]
    await old.authors.remember_bans(bans)
    await house.call("unban_user_from_guild", ANN, guild_id=GUILD, user_id=GUS.id)
    await old.authors.remember_bans(bans)
    (ban,) = await house.call("list_guild_bans", ANN, guild_id=GUILD)
    assert (ban["user"]["username"], ban["reason"]) == ("eve", "spam")
    secret = (await old.steer("link"))["url"].partition("#as=")[2]
    assert (await old.claim(BOB, "link", secret=secret))["result"] == "requested"
    (request,) = (await old.listed())["requests"]
    assert (request["author"]["banned"], request["proof"]) == (True, "link")
    await old.steer("decline", BOB, by=BOB)
    entry = (await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD))[
        "audit_log_entries"
    ][0]
    assert (entry["user_id"], entry["changes"][0]["key"]) == (str(BOB), "banned_author")


def invitation(old: Imported, step: str, **more: Any) -> Any:
    return old.house.call("steer_invitation", ANN, {"step": step, **more}, guild_id=GUILD)


async def test_a_visitor_gets_a_personal_link(old: Imported, discord: StandIn) -> None:
    house, url = old.house, (await invitation(old, "create"))["url"]
    assert (await invitation(old, "create"))["url"] == url
    code = url.rpartition("/")[2]

    async def greet(**body: str) -> Any:
        reply = await house.call("greet_imported_author", NOBODY, body, code=code)
        await asyncio.gather(*(t for t in asyncio.all_tasks() if t.get_name() == "personal-link"))
        return reply

    nothing = {"service": "discord", "bot": True, "author": None}
    for name in ("zoe", "dan", "dan"):
        assert await greet(username=name) == nothing
    ((_, text),) = discord.direct
    (secret,) = re.findall(rf"<{url}#as=(\S+)>", text)
    assert await greet(link=secret[:-1]) == await greet(link="9" * 30) == nothing
    assert (await greet(link=secret))["author"]["username"] == "dan"
    assert (await old.claim(BOB, "link", secret=secret))["result"] == "claimed"
    assert await greet(link=secret) == nothing
    secret = (await old.steer("link"))["url"].partition("#as=")[2]
    await house.call("invite_revoke", ANN, code=code)
    assert await fault(old.claim(CAT, "link", secret=secret)) == "LINK_EXPIRED"
    house.told()
    await house.refused(UNKNOWN_INVITE, "greet_imported_author", NOBODY, code=code)
    assert (await old.listed())["invitation"]["url"] is None


@one_world
async def test_a_personal_link_opens_the_guild_for_a_limited_time(house: House) -> None:
    old = await Imported.open(house)
    await old.write(EVE)
    await old.write(GUS)

    async def link(of: int) -> list[str]:
        return (await old.steer("link", of=of))["url"].rpartition("/")[2].split("#as=")

    code, revoked = await link(EVE.id)
    assert (await old.listed())["invitation"]["url"] is None
    await house.call("invite_revoke", ANN, code=code)
    assert await fault(old.claim(BOB, "link", secret=revoked)) == "LINK_EXPIRED"
    code, _ = await link(EVE.id)
    house.clock.seconds += 86_399
    shared, secret = await link(GUS.id)
    assert shared == code
    house.clock.seconds += 2
    assert (await link(EVE.id))[0] != code
    # A later invitation for everybody does not end the link, and new links use it.
    url = (await invitation(old, "create"))["url"]
    assert url.endswith((await link(EVE.id))[0])
    house.clock.seconds += 14 * 86_400 - 3
    assert (await old.claim(BOB, "link", secret=secret))["result"] == "claimed"
    house.clock.seconds += 3
    house.told()
    await house.refused(UNKNOWN_INVITE, "greet_imported_author", CAT, code=code)


@one_world
async def test_the_bot_posts_in_the_old_community_only(old: Imported, discord: StandIn) -> None:
    news = Channel(id=discord.community.id("news"), guild_id=GUILD, type=0, name="news")
    body = {"step": "post", "channel_id": news.id, "content": "We have moved."}
    await old.house.refused(UNKNOWN_CHANNEL, "steer_invitation", ANN, body, guild_id=GUILD)
    home = await old.world.home(GUILD)
    async with home.busy.turn:
        await old.world.commit(home, [news], [], [])
    assert (await invitation(old, "forget_bot"))["bot_until"] is None
    assert await fault(invitation(old, **body)) == "BOT_MISSING"
    assert await fault(invitation(old, "set_bot", token="wrong")) == "BOT_UNKNOWN"
    assert discord.token not in str(await invitation(old, "set_bot", token=discord.token))
    await invitation(old, **body)
    assert [(to, sent["content"]) for to, sent in discord.posted] == [(news.id, "We have moved.")]
