"""Verifying claims of imported authors, and inviting the old community."""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator
from typing import Any

import pytest
from yarl import URL

from hearth.actions.imports.claims.claim_secrets import delete_expired_bot_tokens
from hearth.actions.imports.claims.verification import redirect_uri
from hearth.core.errors import UNKNOWN_CHANNEL, UNKNOWN_INVITE
from hearth.core.guilds.channels import Channel
from hearth.core.imports.foreign import ForeignBan, ForeignUser
from hearth.core.operations import ANONYMOUS, Principal
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness
from tests.support.actions.imported_guild import (
    EVE,
    GUS,
    ImportedGuild,
    form_error_code,
    single_process,
)
from tests.support.fakes.discord_api import FakeDiscord, fake_discord_thread
from tests.support.samples.discord_guild import sample

NOBODY = 0


@pytest.fixture(scope="module")
def _discord() -> Iterator[FakeDiscord]:
    with fake_discord_thread(sample(messages=0)) as running:
        yield running


@pytest.fixture
def discord(_discord: FakeDiscord) -> FakeDiscord:
    _discord.direct.clear()
    _discord.no_direct.clear()
    return _discord


@pytest.fixture
async def old(app: AppHarness, discord: FakeDiscord) -> AsyncIterator[ImportedGuild]:
    """Return a guild with a bot, in which dan from the fake has written one message."""
    for leader in app.leaders:
        leader.imports.discord = discord.service
    app.principals[NOBODY] = ANONYMOUS
    created = await ImportedGuild.open(app, foreign_id=discord.guild_id, token=discord.token)
    await created.write(ForeignUser(id=discord.community.id("dan"), username="dan"))
    yield created
    assert discord.violations == []


async def send_code(old: ImportedGuild, discord: FakeDiscord, who: int = BOB) -> str:
    await old.claim(who, "send_code", username="@Dan")
    to, text = discord.direct[-1]
    assert to == discord.community.id("dan")
    assert "Never pass the code on" in text
    return re.findall(r"\d{8}", text)[0]


def enter(old: ImportedGuild, code: str, who: int = BOB) -> Any:
    return old.claim(who, "code", username="dan", secret=code)


async def test_a_code_works_for_the_user_who_asked(
    old: ImportedGuild, discord: FakeDiscord
) -> None:
    code = await send_code(old, discord)
    assert "`bob`" in discord.direct[0][1]
    for _ in range(6):
        assert await form_error_code(enter(old, code, CAT)) == "CODE_EXPIRED"
    assert (await enter(old, f" {code[:4]} {code[4:]}"))["result"] == "claimed"
    assert await old.writers() == ["bob"]
    assert await form_error_code(old.claim(CAT, "send_code", username="dan")) == "AUTHOR_CLAIMED"
    await old.steer("release", of=discord.community.id("dan"))
    assert await form_error_code(enter(old, code)) == "CODE_EXPIRED"


@single_process
async def test_codes_limit_guesses_and_messages(old: ImportedGuild, discord: FakeDiscord) -> None:
    code, clock = await send_code(old, discord), old.app.clock
    guesses = await asyncio.gather(*(form_error_code(enter(old, "1")) for _ in range(8)))
    assert guesses.count("CODE_WRONG") == 5
    assert await form_error_code(enter(old, code)) == "CODE_EXPIRED"
    for pause_s in (60, 600, 3600, 86_400):
        clock.seconds += pause_s - 1
        assert await form_error_code(send_code(old, discord, CAT)) == "CODE_TOO_SOON"
        clock.seconds += 1
        code = await send_code(old, discord)
    clock.seconds += 15 * 60
    assert await form_error_code(enter(old, code)) == "CODE_EXPIRED"
    assert len(discord.direct) == 5


@single_process
async def test_a_bot_that_cannot_write_is_explained(
    old: ImportedGuild, discord: FakeDiscord
) -> None:
    discord.no_direct.add(discord.community.id("dan"))
    assert await form_error_code(send_code(old, discord)) == "CODE_NOT_DELIVERED"
    assert await form_error_code(old.claim(BOB, "send_code", username="zoe")) == "AUTHOR_NOT_FOUND"
    old.app.clock.seconds += 90 * 86_400
    assert await form_error_code(send_code(old, discord)) == "PROOF_NOT_OFFERED"
    await delete_expired_bot_tokens(old.runtime)
    assert [item.bot_token for item in await old.runtime.metadata.list_import_origins()] == [None]


async def test_a_login_belongs_to_its_session(old: ImportedGuild, discord: FakeDiscord) -> None:
    assert await form_error_code(old.claim(BOB, "start_login")) == "PROOF_NOT_OFFERED"
    old.runtime.settings.discord_login = discord.client_id, discord.client_secret
    state = URL((await old.claim(BOB, "start_login"))["url"]).query["state"]

    def finish(who: int, name: str) -> Any:
        code = discord.code_for(name, redirect_uri(old.runtime.settings.origin))
        return old.claim(who, "login", secret=code, state=state)

    assert await form_error_code(finish(CAT, "dan")) == "LOGIN_FAILED"
    old.app.principals[BOB] = Principal(kind="user", user_id=BOB, token=b"other session")
    assert await form_error_code(finish(BOB, "dan")) == "LOGIN_FAILED"
    del old.app.principals[BOB]
    assert (
        await form_error_code(old.claim(BOB, "login", secret="made up", state=state))
        == "LOGIN_FAILED"
    )
    assert await form_error_code(finish(BOB, "fay")) == "NOT_AN_AUTHOR"
    assert (await finish(BOB, "dan"))["author"]["username"] == "dan"
    assert await old.writers() == ["bob"]


async def test_requests_wait_for_an_administrator(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    for who in (BOB, CAT, ANN):
        app.clock.seconds += 1
        assert (await old.claim(who, "request", note="It is me"))["result"] == "requested"
    await old.steer("decline", CAT, by=CAT)
    requests = (await old.listed())["requests"]
    assert [(r["user"]["username"], r["proof"]) for r in requests] == [("bob", None), ("ann", None)]
    assert await old.writers() == ["eve"]
    await old.steer("assign", BOB)
    assert (await old.listed())["requests"] == []
    (mine,) = (await app.call("list_my_claims", BOB, guild_id=GUILD))["authors"]
    assert (mine["author"]["username"], mine["claimed"]) == ("eve", True)
    assert await form_error_code(old.steer("assign", CAT)) == "AUTHOR_CLAIMED"


@single_process
async def test_an_administrator_gives_nobody_messages_unasked(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    await old.claim(CAT, "request")
    app.take_events()
    await old.claim(BOB, "request")
    await old.steer("decline", BOB, by=BOB)
    assert app.take_events() == ["CLAIM_REQUESTS_UPDATE"] * 2
    body, at = {"step": "assign", "user_id": BOB}, {"guild_id": GUILD, "author_id": EVE.id}
    assert (
        await form_error_code(app.call("steer_imported_author", ANN, body, **at)) == "NOT_REQUESTED"
    )
    assert await old.writers() == ["eve"]


@single_process
async def test_a_banned_author_needs_an_administrator(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    bans = [ForeignBan(user=EVE, reason="spam"), ForeignBan(user=GUS)]
    await old.authors.import_bans(bans)
    await app.call("unban_user_from_guild", ANN, guild_id=GUILD, user_id=GUS.id)
    await old.authors.import_bans(bans)
    (ban,) = await app.call("list_guild_bans", ANN, guild_id=GUILD)
    assert (ban["user"]["username"], ban["reason"]) == ("eve", "spam")
    secret = (await old.steer("link"))["url"].partition("#as=")[2]
    assert (await old.claim(BOB, "link", secret=secret))["result"] == "requested"
    (request,) = (await old.listed())["requests"]
    assert (request["author"]["banned"], request["proof"]) == (True, "link")
    await old.steer("decline", BOB, by=BOB)
    entry = (await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD))[
        "audit_log_entries"
    ][0]
    assert (entry["user_id"], entry["changes"][0]["key"]) == (str(BOB), "banned_author")


def invitation(old: ImportedGuild, step: str, **more: Any) -> Any:
    return old.app.call("steer_invitation", ANN, {"step": step, **more}, guild_id=GUILD)


async def test_a_visitor_gets_a_personal_link(old: ImportedGuild, discord: FakeDiscord) -> None:
    app, url = old.app, (await invitation(old, "create"))["url"]
    assert (await invitation(old, "create"))["url"] == url
    code = url.rpartition("/")[2]

    async def greet(**body: str) -> Any:
        reply = await app.call("greet_imported_author", NOBODY, body, code=code)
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
    await app.call("invite_revoke", ANN, code=code)
    assert await form_error_code(old.claim(CAT, "link", secret=secret)) == "LINK_EXPIRED"
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "greet_imported_author", NOBODY, code=code)
    assert (await old.listed())["invitation"]["url"] is None


@pytest.mark.parametrize("loss", ["demotion", "leave", "suspension"])
async def test_a_personal_link_ends_with_its_administrator(old: ImportedGuild, loss: str) -> None:
    app = old.app
    await invitation(old, "create")
    role = await app.call("create_guild_role", ANN, {"permissions": 8}, guild_id=GUILD)
    at: dict[str, Any] = {"guild_id": GUILD, "user_id": CAT, "role_id": int(role["id"])}
    await app.call("add_guild_member_role", ANN, None, **at)
    secret = (await old.steer("link", by=CAT))["url"].partition("#as=")[2]
    if loss == "demotion":
        await app.call("delete_guild_member_role", ANN, None, **at)
    elif loss == "leave":
        await app.call("leave_guild", CAT, guild_id=GUILD)
    else:
        await operate(app, "suspend_user", {"user": "cat"})
    assert await form_error_code(old.claim(BOB, "link", secret=secret)) == "LINK_EXPIRED"


@single_process
async def test_a_personal_link_opens_the_guild_for_a_limited_time(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    await old.write(GUS)

    async def link(of: int) -> list[str]:
        return (await old.steer("link", of=of))["url"].rpartition("/")[2].split("#as=")

    code, revoked = await link(EVE.id)
    assert (await old.listed())["invitation"]["url"] is None
    await app.call("invite_revoke", ANN, code=code)
    assert await form_error_code(old.claim(BOB, "link", secret=revoked)) == "LINK_EXPIRED"
    code, _ = await link(EVE.id)
    app.clock.seconds += 86_399
    shared, secret = await link(GUS.id)
    assert shared == code
    app.clock.seconds += 2
    assert (await link(EVE.id))[0] != code
    # A later invitation for everyone does not end the link, and new links use it.
    url = (await invitation(old, "create"))["url"]
    assert url.endswith((await link(EVE.id))[0])
    app.clock.seconds += 14 * 86_400 - 3
    assert (await old.claim(BOB, "link", secret=secret))["result"] == "claimed"
    app.clock.seconds += 3
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "greet_imported_author", CAT, code=code)


@single_process
async def test_the_bot_posts_in_the_old_community_only(
    old: ImportedGuild, discord: FakeDiscord
) -> None:
    news = Channel(id=discord.community.id("news"), guild_id=GUILD, type=0, name="news")
    body = {"step": "post", "channel_id": news.id, "content": "We have moved."}
    await old.app.expect_error(UNKNOWN_CHANNEL, "steer_invitation", ANN, body, guild_id=GUILD)
    aggregate = await old.runtime.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await old.runtime.commit(aggregate, save=[news])
    assert (await invitation(old, "forget_bot"))["bot_until"] is None
    assert await form_error_code(invitation(old, **body)) == "BOT_MISSING"
    assert await form_error_code(invitation(old, "set_bot", token="wrong")) == "BOT_UNKNOWN"
    assert discord.token not in str(await invitation(old, "set_bot", token=discord.token))
    await invitation(old, **body)
    assert [(to, sent["content"]) for to, sent in discord.posted] == [(news.id, "We have moved.")]
