"""The source that reads Discord's API, against the fake."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from itertools import cycle
from time import monotonic
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from yarl import URL

from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignMessage
from hearth.core.imports.ports import FileUnavailableError, ImportSource, ImportSourceError
from hearth.core.imports.reasons import REASONS
from hearth.net.outbound.discord import errors
from hearth.net.outbound.discord.api import MAX_RESPONSE_BYTES, DiscordRetryPolicy
from hearth.net.outbound.discord.rate_limits import MAX_INVALID_REQUESTS, DiscordRateLimiter
from hearth.net.outbound.discord.service import DiscordService
from tests.conformance.facts import response_errors
from tests.support.fakes.discord_api import (
    CONTENT_INTENT,
    FAULTS,
    MEMBERS_INTENT,
    DiscordApiError,
    FakeDiscord,
    fake_discord,
)
from tests.support.samples.discord_guild import FACTS, bits, sample, timestamp_of

QUICK = DiscordRetryPolicy(30.0, (0.001,) * 4, 5.0)


@pytest.fixture
async def discord() -> AsyncIterator[FakeDiscord]:
    async with fake_discord(sample(400)) as served:
        served.window_s = 0.005
        yield served
        assert served.violations == []


@pytest.fixture
async def source(discord: FakeDiscord) -> AsyncIterator[ImportSource]:
    async with opened(discord) as created:
        yield created


@asynccontextmanager
async def opened(discord: FakeDiscord) -> AsyncIterator[ImportSource]:
    source = discord.service(retry_policy=QUICK).open_source(discord.token, discord.guild_id)
    try:
        yield source
    finally:
        await source.close()


@dataclass
class Read:
    guild: ForeignGuild
    threads: list[ForeignChannel]
    members: list[Any]
    bans: list[Any]
    messages: dict[int, list[ForeignMessage]]


async def listed(pages: AsyncIterator[list[Any]]) -> list[Any]:
    return [item async for page in pages for item in page]


async def read_all(source: ImportSource) -> Read:
    guild, threads = await source.get_guild(), await listed(source.iter_threads())
    ids = [item.id for item in (*guild.channels, *threads)]
    messages = {id: await listed(source.iter_messages(id, 0)) for id in ids}
    members, bans = await listed(source.iter_members()), await listed(source.iter_bans())
    return Read(guild, threads, members, bans, {id: m for id, m in messages.items() if m})


async def content(source: ImportSource, url: str | None, most_bytes: int = 1 << 20) -> bytes:
    return b"".join([piece async for piece in source.read_file(url or "", most_bytes)])


async def general(discord: FakeDiscord, source: ImportSource) -> list[ForeignMessage]:
    return await listed(source.iter_messages(discord.community.id("general"), 0))


def losses(source: ImportSource) -> set[tuple[str, str]]:
    found = {(item.reason, item.subject) for item in source.take_losses()}
    assert {reason for reason, _ in found} <= REASONS.keys()
    return found


async def failure(work: Any) -> str:
    with pytest.raises((ImportSourceError, FileUnavailableError)) as caught:
        await work
    assert caught.value.reason in REASONS
    return f"{'lost ' * (caught.type is FileUnavailableError)}{caught.value.reason}"


def assert_whole(read: Read, discord: FakeDiscord) -> None:
    it = discord.community
    assert {c.name for c in (*read.guild.channels, *read.threads)} == it.channels.keys()
    assert {t.id: t.member_ids for t in read.threads} == {
        int(id): [int(user["id"]) for user in users] for id, users in it.joined.items()
    }
    assert [member.user.username for member in read.members] == list(it.members)
    assert [(ban.user.username, ban.reason) for ban in read.bans] == [("ivy", "spam")]
    assert {id: [(m.id, m.content) for m in item] for id, item in read.messages.items()} == {
        int(id): [(int(m["id"]), m["content"]) for m in item]
        for id, item in it.messages.items()
        if item
    }
    messages = [message for item in read.messages.values() for message in item]
    reactions = [reaction for message in messages for reaction in message.reactions]
    assert sum(len(reaction.users) for reaction in reactions) == sum(map(len, it.reactors.values()))
    [voters] = [message.voters for message in messages if message.poll]
    assert {id: [u.username for u in users] for id, users in voters.items()} == {
        1: ["ann", "bob", "cat"],
        2: ["dan"],
    }


async def test_all_is_read_from_replies_that_fit_the_description(
    discord: FakeDiscord, source: ImportSource
) -> None:
    discord.replies, it = [], discord.community
    await source.survey()
    read = await read_all(source)
    assert_whole(read, discord)
    assert (losses(source), discord.invalid) == (set(), 0)

    messages = read.messages[it.id("general")]
    [card] = [embed for message in messages for embed in message.embeds]
    urls = [read.guild.icon_url, messages[0].author.avatar_url, card["image"]["file_url"]]
    urls += [item.url for item in (*read.guild.emojis, *read.guild.stickers)]
    assert {(await content(source, url))[:4] for url in urls} == {b"\x89PNG", b"GIF8"}

    service = discord.service()
    await service.describe_bot(discord.token)
    await service.send_dm(discord.token, it.id("bob"), "1234")
    discord.expire_links()
    await content(source, card["image"]["file_url"])
    discord.replies.append(("guild_search", discord.guild_search()))
    assert [fault for reply in discord.replies for fault in response_errors(*reply)] == []
    served = {name for name in FACTS["operations"] if hasattr(discord, name)}
    assert {name for name, _ in discord.replies} == served


async def test_errors_and_empty_pages_lose_nothing() -> None:
    async with fake_discord(sample(400, more_people=120)) as discord, opened(discord) as source:
        discord.window_s = 0.002
        await source.get_guild()
        # Faults go by turns for each address, so no request meets more than one of them.
        turns = discord.faults = _Turns(2)
        discord.before = turns.note
        assert_whole(await read_all(source), discord)
        assert (losses(source), discord.violations) == (set(), [])


class _Turns:
    """Lets some requests fail in all ways by turns, but the same request only once."""

    def __init__(self, every: int) -> None:
        self.faults = cycle([f for fault in FAULTS for f in [fault] + [None] * (every - 1)])
        self.failed: set[str] = set()
        self.url = ""

    def note(self, operation: str, request: web.Request) -> None:
        self.url = str(request.url)

    def __next__(self) -> str | None:
        fault = None if self.url in self.failed else next(self.faults)
        if fault:
            self.failed.add(self.url)
        return fault


async def test_an_empty_page_in_the_middle_is_not_the_end(
    discord: FakeDiscord, source: ImportSource
) -> None:
    await source.get_guild()
    discord.faults = iter(["empty", "empty", "empty", None, "short", "empty"])
    assert len(await general(discord, source)) == len(discord.community.history("general"))
    discord.faults = cycle(["empty", None])
    assert await failure(general(discord, source)) == "pages_missing"


async def test_archived_threads_of_the_same_moment_span_pages() -> None:
    community = sample(60)
    pattern = community.channels["old kettle"]
    for number in range(1, 230):
        id = str(int(pattern["id"]) + number)
        state = pattern["thread_metadata"] | {
            "archive_timestamp": timestamp_of(id, number // 7 * 1000)
        }
        community.channels[id] = pattern | {"id": id, "name": id, "thread_metadata": state}
        community.joined[id] = []
    async with fake_discord(community) as discord, opened(discord) as source:
        assert sorted(str(t.id) for t in await listed(source.iter_threads())) == sorted(
            community.joined
        )
        # A further round lists them all again until their messages were read.
        threads = await listed(source.iter_threads())
        assert len(threads) == len(community.joined)
        for thread in threads:
            await listed(source.iter_messages(thread.id, 1 << 62))
        assert len(await listed(source.iter_threads())) < 120


async def test_buckets_are_kept_by_all_users_of_a_token(discord: FakeDiscord) -> None:
    discord.limit, discord.window_s = 2, 0.03
    service, channel = discord.service(), discord.community.id("general")
    await asyncio.gather(*(service.post_message(discord.token, channel, "Hello") for _ in range(9)))
    assert (len(discord.posted), discord.invalid) == (9, 0)


@pytest.mark.low_thresholds
async def test_a_token_still_works_after_others(discord: FakeDiscord) -> None:
    service = discord.service()
    bot = await service.describe_bot(discord.token)
    assert await failure(service.describe_bot(f"{discord.token}x")) == "token_refused"
    assert await service.describe_bot(discord.token) == bot


async def test_the_global_limit_is_kept(discord: FakeDiscord) -> None:
    discord.per_second = 7
    service, began = discord.service(per_second=7), monotonic()
    channels = [int(c["id"]) for c in discord.community.channels.values() if c["type"] == 0]
    await asyncio.gather(
        *(service.post_message(discord.token, id, "Hello") for id in channels[:14])
    )
    assert monotonic() - began >= 1


@pytest.mark.parametrize("fault", ["limited", "global"])
async def test_retry_after_is_awaited(discord: FakeDiscord, fault: str) -> None:
    discord.faults, discord.window_s, began = iter([fault]), 0.1, monotonic()
    await discord.service().describe_bot(discord.token)
    assert monotonic() - began >= 0.1
    discord.faults, discord.window_s = iter([fault]), 3600
    assert await failure(discord.service().describe_bot(discord.token)) == "rate_limited"


async def test_invalid_requests_cannot_flood() -> None:
    limits = DiscordRateLimiter(50)
    for place in range(MAX_INVALID_REQUESTS):
        limits.update("GET /channels/{}", place, 403, {})
    assert await failure(limits.acquire("GET /users/@me", 0, 500).__aenter__()) == "rate_limited"


@pytest.mark.low_thresholds
async def test_a_revoked_token_is_sent_once(discord: FakeDiscord, source: ImportSource) -> None:
    await source.get_guild()
    discord.revoke()
    assert await failure(general(discord, source)) == "token_refused"
    assert await failure(listed(source.iter_members())) == "token_refused"
    assert discord.invalid == 1


@pytest.mark.parametrize(
    ("token", "reason"),
    [
        ("mfa.abc", "token_of_person"),
        ('"abc.def.ghi"', "token_of_person"),
        ("Bearer abc", "token_of_person"),
        ("abc\r\nHost: other", "token_malformed"),
        ("ä", "token_malformed"),
        (" ", "token_malformed"),
    ],
)
async def test_other_text_than_a_bot_token_is_not_sent(token: str, reason: str) -> None:
    async with fake_discord(sample(0)) as discord:
        assert await failure(discord.service().describe_bot(token)) == reason
        assert not discord.requests


async def test_an_account_that_is_no_bot_is_rejected(
    discord: FakeDiscord, source: ImportSource
) -> None:
    discord.bot["bot"] = False
    assert await failure(source.survey()) == "token_of_person"


async def test_missing_intents_stop_before_empty_texts(
    discord: FakeDiscord, source: ImportSource
) -> None:
    discord.intents = CONTENT_INTENT
    assert await failure(source.survey()) == "members_intent_missing"
    discord.intents = MEMBERS_INTENT
    assert await failure(general(discord, source)) == "content_intent_missing"
    report = await discord.service().describe_bot(f" Bot {discord.token}\n")
    assert report.missing_intents == ["MESSAGE_CONTENT"]

    discord.intents |= CONTENT_INTENT
    pages = source.iter_messages(discord.community.id("general"), 0)
    await anext(pages)
    discord.intents = MEMBERS_INTENT
    assert await failure(anext(pages)) == "content_intent_missing"


async def test_command_permissions_are_named_if_another_bot_has_a_role(
    discord: FakeDiscord, source: ImportSource
) -> None:
    discord.community.roles["moderator"]["tags"] = {"bot_id": "77"}
    reasons = [loss.reason for loss in (await source.survey()).losses]
    assert "command_permissions_left_out" in reasons


async def test_the_invite_link_reads_all_but_closed_channels(
    discord: FakeDiscord, source: ImportSource
) -> None:
    report = await discord.service().describe_bot(discord.token)
    granted = int(URL(report.invite_url).query["permissions"])
    assert granted == bits("view history connect manage_threads ban send")
    discord.grant(granted)
    closed = {"door", "lounge", "studio", "ideas", "Club room", "moderators", "log", "admins"}
    expected = {("channel_unreadable", name) for name in closed}
    surveyed = {(loss.reason, loss.subject) for loss in (await source.survey()).losses}
    assert surveyed == expected | {("channels_maybe_hidden", ""), ("bot_settings_left_out", "")}
    read = await read_all(source)
    assert (losses(source), discord.invalid) == (expected, 0)
    assert {"surprise", "old surprise"} < {thread.name for thread in read.threads}
    assert len(read.bans) == 1

    discord.grant(0)
    [community] = (await discord.service().describe_bot(discord.token)).communities
    assert (community.name, community.lacks) == ("Tea Garden", ["BAN_MEMBERS", "MANAGE_THREADS"])
    await read_all(source)
    assert {("bans_unreadable", ""), ("private_threads_unreadable", "general")} < losses(source)
    assert discord.invalid == 0


async def test_rejections_are_losses_until_the_bot_is_removed(
    discord: FakeDiscord, source: ImportSource
) -> None:
    it = discord.community
    await source.get_guild()
    discord.refused.add(it.id("lounge"))
    gone = int(it.channels.pop("log")["id"])
    del it.reactors[it.history("general")[0]["id"], "👍", 0]
    it.history("general")[2]["author"] = "nobody"
    assert await listed(source.iter_messages(it.id("lounge"), 0)) == []
    assert await listed(source.iter_messages(gone, 0)) == []
    messages = await general(discord, source)
    assert len(messages) == len(it.history("general")) - 1
    refused, following = messages[0].reactions
    assert (len(refused.users) < refused.count, len(following.users)) == (True, 1)
    assert losses(source) == {
        ("channel_unreadable", "lounge"),
        ("channel_gone", "log"),
        ("reactors_unreadable", "general"),
        ("message_strange", "general"),
    }
    discord.grant(0)
    assert await listed(source.iter_messages(it.id("door"), 0)) == []
    assert ("channel_unreadable", "door") in losses(source)
    del it.members["importer"]
    assert await failure(general(discord, source)) == "bot_not_in_community"


async def test_following_asks_only_channels_with_news(
    discord: FakeDiscord, source: ImportSource
) -> None:
    read = await read_all(source)
    new = discord.say("old picnic", "Again?")
    discord.requests.clear()
    await source.get_guild()
    await listed(source.iter_threads())
    found = [await listed(source.iter_messages(id, m[-1].id)) for id, m in read.messages.items()]
    assert [message.id for item in found for message in item] == [new]
    assert discord.requests["list_messages"] == discord.requests["list_thread_members"] == 1


@pytest.mark.low_thresholds
async def test_files_survive_tears_and_expiry(discord: FakeDiscord, source: ImportSource) -> None:
    notes = next(m for m in await general(discord, source) if m.attachments).attachments[0].url
    discord.expire_links()
    discord.faults = iter([None, "torn", "page", "torn"])
    assert await content(source, notes) == b"tea " * 50_000
    assert await failure(content(source, notes, 199_999)) == "lost file_too_large"
    discord.faults = cycle([None] + ["error"] * 5)
    assert await failure(content(source, notes)) == "lost download_failed"
    discord.faults = iter(())
    for discord.files_status in (503, 403):
        assert await failure(content(source, notes)) == "source_unreachable"
    discord.files_status = 200
    discord.community.files.clear()
    assert await failure(content(source, notes)) == "lost download_gone"


async def test_files_of_forwards_and_emojis_without_a_gif(
    discord: FakeDiscord, source: ImportSource
) -> None:
    it = discord.community
    files = next(message for message in it.history("general") if "attachments" in message)[
        "attachments"
    ]
    it.history("off-topic")[0]["message_snapshots"][0]["message"]["attachments"] = files
    [forward, *_] = await listed(source.iter_messages(it.id("off-topic"), 0))
    discord.expire_links()
    url = forward.message_snapshots[0]["message"]["attachments"][0]["url"]
    assert await content(source, url) == b"tea " * 50_000
    emoji = (await source.get_guild()).emojis[1]
    it.files[f"/emojis/{emoji.id}.webp"] = b"RIFF"
    assert await content(source, emoji.url) == b"RIFF"


async def test_files_and_addresses_follow_the_rules_for_hosts(
    discord: FakeDiscord, source: ImportSource
) -> None:
    async with fake_discord(sample(0)) as other:
        icon = (await source.get_guild()).icon_url or ""
        moved = URL(discord.files_url) % {"redirect": icon}
        assert await content(source, str(moved)) == await content(source, icon)
        for url in (other.files_url, str(moved % {"redirect": other.files_url}), "no address"):
            assert await failure(content(source, url)) == "lost download_refused"
        for address in (other.url, other.url.replace("http", "https"), "http://", "a:b"):
            asking = discord.service().describe_bot(other.token, address)
            assert await failure(asking) == "address_refused"
        assert not other.requests
        allowed = discord.service(hosts=[URL(other.url).authority])
        assert (await allowed.describe_bot(other.token, f"{other.url}/app")).name == "importer"


@pytest.mark.parametrize(
    ("status", "body", "reason"),
    [
        (302, b"", "source_moved"),
        (200, b"[1]", "source_strange"),
        (200, b"[" * 100_000, "source_unreachable"),
        (200, b" " * (MAX_RESPONSE_BYTES + 1), "source_strange"),
        (403, b"<h1>Blocked</h1>", "source_strange"),
    ],
    ids=["redirect", "list", "deep", "long", "firewall"],
)
async def test_strange_replies_stop_the_source(status: int, body: bytes, reason: str) -> None:
    paths: set[str] = set()

    async def answer(request: web.BaseRequest) -> web.Response:
        paths.add(request.path)
        return web.Response(status=status, body=body, headers={"Location": "/elsewhere"})

    async with RawTestServer(answer) as server:
        url = str(server.make_url("").origin())
        assert (
            await failure(DiscordService(url, url, per_second=50).describe_bot("a.b.c")) == reason
        )
    assert paths == {"/api/v10/users/@me"}


async def test_the_survey_estimates_from_few_requests() -> None:
    community = sample(8000)
    async with fake_discord(community) as discord, opened(discord) as source:
        discord.searchable = False
        guessed = await source.survey()
        assert not guessed.exact
        assert 0.7 < sum(guessed.messages.values()) / 8000 < 1.5
        assert (guessed.threads, guessed.members) == (len(community.joined), 8)
        assert guessed.waiting_s > 0 < guessed.file_bytes
        discord.searchable = True
        assert abs(sum((await source.survey()).messages.values()) - 8000) < 20


async def test_the_bot_writes_once_and_mentions_nobody(discord: FakeDiscord) -> None:
    service, it, token = discord.service(), discord.community, discord.token
    discord.faults = iter(["torn", None, None, "error"])
    id = await service.post_message(token, it.id("general"), "@everyone We move!")
    await service.send_dm(token, it.id("bob"), "1234")
    assert discord.direct == [(it.id("bob"), "1234")]
    [(_, body)] = discord.posted
    assert (body["allowed_mentions"], id) == ({"parse": []}, int(it.history("general")[-1]["id"]))
    assert await failure(service.send_dm(token, it.id("hal"), "1234")) == "direct_refused"
    discord.grant(0)
    assert await failure(service.post_message(token, it.id("rules"), "We move!")) == "post_refused"


async def test_a_login_names_its_user_once(discord: FakeDiscord) -> None:
    service, back = discord.service(), "https://chat.example.org/back"
    id, secret, code = discord.client_id, discord.client_secret, discord.code_for("bob", back)
    assert URL(service.login_url(id, back, "s")).query["scope"] == "identify"
    assert await failure(service.identify(id, "wrong", back, code)) == "application_refused"
    assert (await service.identify(id, secret, back, code)).id == discord.community.id("bob")
    assert await failure(service.identify(id, secret, back, code)) == "login_refused"


def refuse(discord: FakeDiscord, operation: str, status: int, code: int, times: int = 99) -> None:
    left = [DiscordApiError(status, code, "Refused")] * times

    def before(name: str, request: web.Request) -> None:
        if name == operation and left:
            raise left.pop()

    discord.before = before


async def test_one_block_on_any_route_loses_nothing(
    discord: FakeDiscord, source: ImportSource
) -> None:
    def block_the_first(name: str, request: web.Request) -> None:
        if discord.requests[name] == 1:
            raise DiscordApiError(403, 40333, "internal network error")

    discord.before = block_the_first
    assert_whole(await read_all(source), discord)
    assert losses(source) == set()


async def test_errors_that_blame_no_item_never_leave_a_gap(
    discord: FakeDiscord, source: ImportSource
) -> None:
    retried = [(400, *item) for item in errors.TEMPORARY_CODES.items()] + [
        (403, 0, "source_strange")
    ]
    retried += [(status, 0, "source_unreachable") for status in (408, 500, 502, 503, 504, 520)]
    final = [(403, *item) for item in errors.PERMANENT_CODES.items()]
    final += [(*item, "source_strange") for item in ((404, 0), (405, 0), (403, 999), (400, 50035))]
    for status, code, reason in retried + final:
        refuse(discord, "list_messages", status, code)
        discord.requests.clear()
        assert await failure(general(discord, source)) == reason
        assert (discord.requests["list_messages"] > 1) == ((status, code, reason) in retried)
    assert losses(source) == set()


async def test_lost_access_holds_back_a_page_with_its_reactions(
    discord: FakeDiscord, source: ImportSource
) -> None:
    refuse(discord, "list_message_reactions_by_emoji", 403, 50001, times=1)
    assert await general(discord, source) == []
    assert losses(source) == {("channel_unreadable", "general")}
    assert (await general(discord, source))[0].reactions[0].users
    refuse(discord, "list_guild_bans", 403, 60003)
    assert (await listed(source.iter_bans()), losses(source)) == ([], {("two_factor_required", "")})


async def test_pins_have_their_times(discord: FakeDiscord, source: ImportSource) -> None:
    for message in discord.community.history("general")[:60]:
        message["pinned"] = True
    pinned = (await general(discord, source))[:60]
    assert [item.pinned_at for item in pinned] == [
        timestamp_of(str(item.id), 1000) for item in pinned
    ]


async def test_reactions_are_priced_by_their_own_limit(
    discord: FakeDiscord, source: ImportSource
) -> None:
    def slow_reactions(name: str, request: web.Request) -> None:
        discord.window_s = 1000.0 * discord.limit if "reactions" in name else 0.005

    discord.before = slow_reactions
    assert (await source.survey()).waiting_s > 1000
