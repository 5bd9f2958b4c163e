"""Search: each parameter, permissions, edits and deletions, and rebuilding the index."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.messages.consumers import search
from hearth.actions.messages.indexing import steps
from hearth.actions.messages.search import clear_search_index
from hearth.core.errors import INDEX_NOT_READY, INVALID_FORM, MISSING_ACCESS, MISSING_PERMISSIONS
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.permissions import P
from hearth.core.text.words import tokenize
from hearth.core.users.models import User
from hearth.runtime import load
from hearth.runtime.maintenance import check_stores
from hearth.store.search import bulk
from hearth.store.search.fts import FtsIndex
from tests.support.actions.app import (
    ANN,
    BOB,
    CAT,
    GUILD,
    HIDDEN,
    MODS,
    TEXT,
    AppHarness,
    overwrite,
)
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.messages import result_ids, run_search, say
from tests.support.actions.undo import expire
from tests.support.contract.leftovers import writers


@pytest.fixture
async def solo_app() -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(1)
    yield env
    await env.close()


async def test_words_are_found_newest_first(app: AppHarness) -> None:
    one = await say(app, ANN, "The quick brown fox")
    await say(app, BOB, "a lazy dog")
    two = await say(app, BOB, "QUICK, said he")
    assert await result_ids(app, content="quick") == [two, one]
    assert await result_ids(app, content="quick", sort_order="asc") == [one, two]
    assert await result_ids(app, content="fox quick") == [one]
    assert await result_ids(app, content="absent") == []
    assert len(await result_ids(app)) == 3


async def test_results_are_messages_without_reactions(app: AppHarness) -> None:
    first = await say(app, ANN, "hello there")
    at = {"channel_id": TEXT, "message_id": first}
    await app.call("add_my_message_reaction", BOB, **at, emoji_name="👍")
    answer = await say(app, BOB, f"hello <@{ANN}>", message_reference={"message_id": str(first)})
    reply = await run_search(app, content="hello")
    assert reply | {"messages": ...} == {
        "messages": ...,
        "total_results": 2,
        "doing_deep_historical_index": False,
        "threads": [],
        "members": [],
    }
    (newest,), (oldest,) = reply["messages"]
    assert int(newest["id"]) == answer
    assert newest["referenced_message"]["id"] == str(first)
    assert newest["mentions"][0]["id"] == str(ANN)
    assert oldest["hit"] is newest["hit"] is True
    assert oldest["author"]["username"] == "ann"
    assert "reactions" not in oldest


@pytest.mark.parametrize(
    ("text", "query", "there"),
    [
        ("I like cats", "cat", True),  # the last word can be a prefix
        ("I like cats", "lik", True),
        ("I like cats", "lik cats", False),  # other words cannot
        ("I like cats", "li", False),  # short prefixes cannot
        ("I like cats", '"cat"', False),  # quoted words cannot
        ("I like cats", '"like cats"', True),
        ("I like cats", '"cats like"', False),
        ("I like cats", "cats like", True),
        ("first " + "and so on " * 60 + "last", "last first", True),  # words match at any distance
        ("first " + "and so on " * 60 + "last", '"first last"', False),
        ("❤️liebe Grüße", "liebe", True),
        ("die Fahr\u00adplan\u00adauskunft", "Fahrplanauskunft", True),
        ("كَتَبَ الوَلَدُ", "الولد", True),
        ("שָׁלוֹם לכולם", "שלום", True),
        ("**B**erlin and ||Par||is", "paris berlin", True),
        ("it costs 5€", "€", True),
        ("one two three four five", "five four three two one", True),
        ("Crème brûlée", "creme brulee", True),
        ("creme", "CRÈME", True),
        ("Straße", "strasse", True),
        ("don't panic", "don't", True),
        ("snake_case_name", "case_name", True),
        ("東京タワーに行った", "東京", True),
        ("東京タワーに行った", "京", True),
        ("東京タワーに行った", "東タ", False),
        ("我们明天去北京吃饭", "北京", True),
        ("我们明天去北京吃饭", "京北", False),
        ("がぎぐ", "か", False),
        ("ﾊﾝｶｸ", "ハンカク", True),
        ("안녕하세요 여러분", "여러", True),
        ("안녕하세요 여러분", "안녕하세요", True),
        ("สวัสดีครับ", "ครับ", True),
        ("it burns 🔥🔥", "🔥", True),
        ("नमस्ते दुनिया", "नमस्ते", True),
        ("plain", "!!!", False),
        ("plain", "   ", True),
        ("AND OR NOT near", "AND OR NOT", True),
        ("a or b", 'a" OR "b', True),
        ("x", 'words : "x"', False),
    ],
)
async def test_queries_that_find_a_text(
    solo_app: AppHarness, text: str, query: str, there: bool
) -> None:
    message = await say(solo_app, ANN, text)
    assert await result_ids(solo_app, content=query) == [message] * there


async def test_slop_is_accepted_and_has_no_effect(solo_app: AppHarness) -> None:
    message = await say(solo_app, ANN, "one a b c d two")
    for slop in (0, 3, 100):
        assert await result_ids(solo_app, content="one two", slop=slop) == [message]


async def test_file_names_are_searched(solo_app: AppHarness) -> None:
    file = await uploaded_file(solo_app, filename="報告書 final.pdf")
    created = await solo_app.call("create_message", ANN, {}, uploads=[file], channel_id=TEXT)
    for query in ({"content": "final 報告"}, {"attachment_extension": "pdf"}):
        assert await result_ids(solo_app, **query) == [int(created["id"])]


async def test_every_filter(app: AppHarness) -> None:
    await app.leader.save([User(id=9, username="robot", bot=True)])
    embed = {
        "title": "Weather",
        "url": "https://www.example.org/x",
        "image": {"url": "https://e.x/p"},
    }
    plain = await say(app, ANN, "plain")
    link = await say(app, BOB, "see https://Docs.Example.com:8080/path and https://b.example.")
    received = await say(app, BOB, f"<@{ANN}> <@{CAT}>")
    role = await say(app, ANN, f"<@&{MODS}>")
    every = await say(app, ANN, "@everyone")
    rich = await say(app, CAT, "", embeds=[embed])
    reply = await say(app, CAT, "yes", message_reference={"message_id": str(plain)})
    hidden = await say(app, CAT, "plain too", HIDDEN)
    await app.call("create_pin", ANN, channel_id=TEXT, message_id=link)
    all_of_it = [hidden, reply, rich, every, role, received, link, plain]
    assert await result_ids(app) == all_of_it  # the system message of the pin is not found

    async def only(*messages: int, **query: Any) -> None:
        assert await result_ids(app, **query) == sorted(messages, reverse=True), query

    await only(link, received, author_id=BOB)
    await only(author_id=12345)
    await only(received, mentions=CAT)
    await only(received, reply, mentions=ANN)
    await only(role, mentions_role_id=MODS)
    await only(every, mention_everyone="true")
    await only(*set(all_of_it) - {every}, mention_everyone="false")
    await only(reply, replied_to_user_id=ANN)
    await only(replied_to_user_id=BOB)
    await only(reply, replied_to_message_id=plain)
    await only(link, pinned="true")
    await only(*set(all_of_it) - {link}, pinned="false")
    await only(link, rich, has="link")
    await only(*set(all_of_it) - {link, rich}, has="-link")
    await only(rich, has="embed")
    await only(rich, has="image")
    for absent in ("file", "video", "sound", "sticker", "poll", "snapshot"):
        await only(has=absent)
        await only(*all_of_it, has=f"-{absent}")
    await only(link, link_hostname="docs.example.com")
    await only(rich, link_hostname="Example.org")
    await only(link_hostname="example.com")
    await only(embed_provider="Tenor")
    await only(embed_type="video")
    await only(attachment_extension="png")
    await only(attachment_filename="x.png")
    await only(*all_of_it, author_type="user")
    await only(author_type="bot")
    await only(author_type="-user")
    await only(*all_of_it, author_type="-webhook")
    await only(rich, content="weather")
    await only(hidden, channel_id=HIDDEN)
    await only(*set(all_of_it) - {hidden}, channel_id=TEXT)
    await only(channel_id=777)
    await only(hidden, plain, content="plain")
    await only(*[i for i in all_of_it if i > received], min_id=received)
    await only(*[i for i in all_of_it if i < received], max_id=received)
    await only(link, author_id=BOB, has="link", content="see")
    await app.call("delete_pin", ANN, channel_id=TEXT, message_id=link)
    await only(pinned="true")


async def test_files_are_found_by_kind_and_name(app: AppHarness) -> None:
    ids: list[int] = []
    for name, kind in (("A photo.PNG", "image/png"), ("song.mp3", "audio/mpeg"), ("notes", None)):
        file = await uploaded_file(app, filename=name, content_type=kind)
        created = await app.call("create_message", ANN, {}, uploads=[file], channel_id=TEXT)
        ids.append(int(created["id"]))
        app.clock.seconds += 10
    names = [attachment["filename"] for attachment in created["attachments"]]
    photo, song, notes = ids
    assert names == ["notes"]
    assert await result_ids(app, has="file") == [notes, song, photo]
    assert await result_ids(app, has="image") == [photo]
    assert await result_ids(app, has="sound") == [song]
    assert await result_ids(app, has="video") == []
    assert await result_ids(app, attachment_extension="png") == [photo]
    assert await result_ids(app, attachment_extension=".MP3") == [song]
    assert await result_ids(app, attachment_filename="NOTES") == [notes]
    assert await result_ids(app, has="-file") == []


async def test_pages_and_relevance(solo_app: AppHarness) -> None:
    ids = [await say(solo_app, ANN, "word" + " more" * i) for i in (3, 0, 2, 1)]
    newest = ids[::-1]

    async def page(**query: Any) -> list[int]:
        reply = await run_search(solo_app, content="word", **query)
        assert reply["total_results"] == 4
        return [int(message["id"]) for (message,) in reply["messages"]]

    assert await page(limit=3) == newest[:3]
    assert await page(limit=3, offset=3) == newest[3:]
    assert await page(offset=4) == []
    assert await page(sort_by="relevance") == [ids[1], ids[3], ids[2], ids[0]]


async def test_author_type_of_bots(solo_app: AppHarness) -> None:
    solo_app.bots.add(BOB)
    user = solo_app.leader.user(BOB)
    await solo_app.leader.save([User(id=BOB, username=user.username, bot=True)])
    message = await say(solo_app, BOB, "beep")
    assert await result_ids(solo_app, author_type="bot") == [message]
    assert await result_ids(solo_app, author_type="user") == []


async def test_bots_without_message_content_cannot_search(app: AppHarness) -> None:
    await say(app, ANN, "secret")
    await search.catch_up(app.leader)
    app.take_events()
    app.bots.add(BOB)
    query = {"content": "secret"}
    await app.expect_error(MISSING_ACCESS, "guild_search", BOB, query=query, guild_id=GUILD)
    await app.expect_error(MISSING_ACCESS, "channel_search", BOB, query=query, channel_id=TEXT)


async def test_edits_and_deletions_update_the_index(app: AppHarness) -> None:
    message = await say(app, ANN, "first words")
    at = {"channel_id": TEXT, "message_id": message}
    assert await result_ids(app, content="first") == [message]
    await app.call("update_message", ANN, {"content": "other words"}, **at)
    assert await result_ids(app, content="first") == []
    assert await result_ids(app, content="other") == [message]
    await app.call("delete_message", ANN, **at)
    assert await result_ids(app, content="other") == []
    assert await check_stores(app.leader) == []
    assert app.leader.search.index is not None
    assert await app.leader.search.count() == 0


async def test_deleted_messages_are_not_shown_before_the_index_follows(app: AppHarness) -> None:
    message = await say(app, ANN, "gone")
    await search.catch_up(app.leader)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=message)
    reply = await app.call("guild_search", ANN, query={}, guild_id=GUILD)
    assert reply["messages"] == []


async def test_results_and_totals_include_only_readable_messages(app: AppHarness) -> None:
    await say(app, CAT, "secret plan", HIDDEN)
    open_one = await say(app, CAT, "open plan")
    assert await result_ids(app, BOB, content="plan") == [open_one]
    assert await result_ids(app, BOB, content="secret") == []
    assert await result_ids(app, BOB, channel_id=HIDDEN) == []
    assert await result_ids(app, BOB) == [open_one]
    assert len(await result_ids(app, CAT, content="plan")) == 2
    query = {"content": "secret"}
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "channel_search", BOB, query=query, channel_id=HIDDEN)
    # Messages in a channel that was visible earlier are not found either.
    denied = {"type": 0, "deny": str(int(P.READ_MESSAGE_HISTORY)), "allow": "0"}
    at = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, denied, **at)
    assert await result_ids(app, BOB, content="plan") == []
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "channel_search", BOB, query=query, channel_id=TEXT)


async def test_nsfw_channels_need_include_nsfw(app: AppHarness) -> None:
    await app.call("update_channel", ANN, {"nsfw": True}, channel_id=TEXT)
    message = await say(app, ANN, "spicy")
    assert await result_ids(app, content="spicy") == []
    assert await result_ids(app, content="spicy", include_nsfw="true") == [message]
    query = {"content": "spicy"}
    reply = await app.call("channel_search", ANN, query=query, channel_id=TEXT)
    assert reply["total_results"] == 1


async def test_search_works_with_many_channels(solo_app: AppHarness) -> None:
    many = [
        Channel(id=3000 + i, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name=f"c{i}")
        for i in range(10)
    ]
    closed = (overwrite(GUILD, deny=P.VIEW_CHANNEL),)
    dark = Channel(
        id=3999, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name="dark", overwrites=closed
    )
    aggregate = await solo_app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await solo_app.leader.commit(aggregate, save=[*many, dark])
    ids = [await say(solo_app, ANN, "hey", channel.id) for channel in (*many, dark)]
    opened = await solo_app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    # Test a guild with most of all messages, and a private channel with most of them.
    for _ in range(2):
        for who, sees in ((ANN, ids), (BOB, ids[:-1])):
            assert await result_ids(solo_app, who, content="hey") == sees[::-1]
            assert (await run_search(solo_app, who, content="hey"))["total_results"] == len(sees)
        assert await result_ids(solo_app, BOB) == ids[-2::-1]
        for _ in range(len(ids) + 1):
            await say(solo_app, ANN, "hey", int(opened["id"]))


async def test_only_its_members_can_search_a_dm(app: AppHarness) -> None:
    opened = await app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    dm = int(opened["id"])
    message = await say(app, ANN, "psst", dm)
    await search.catch_up(app.leader)
    for who in (ANN, BOB):
        reply = await app.call("channel_search", who, query={"content": "psst"}, channel_id=dm)
        assert [message[0]["id"] for message in reply["messages"]] == [str(message)]
    assert await result_ids(app, ANN, content="psst") == []


async def test_invalid_parameters_are_rejected(app: AppHarness) -> None:
    wrong = {"limit": "26", "offset": "9976", "has": "gold", "sort_by": "luck", "min_id": "x"}
    error = await app.expect_error(INVALID_FORM, "guild_search", BOB, query=wrong, guild_id=GUILD)
    assert sorted(error.extra["errors"]) == sorted(wrong)
    between = {"min_id": "5", "max_id": "4"}
    await app.expect_error(INVALID_FORM, "guild_search", BOB, query=between, guild_id=GUILD)


async def test_a_search_without_a_ready_index_gets_202(solo_app: AppHarness) -> None:
    app = solo_app
    await say(app, ANN, "x")
    app.take_events()
    request = {"query": {"content": "x"}, "guild_id": GUILD}
    error = await app.expect_error(INDEX_NOT_READY, "guild_search", BOB, **request)
    assert error.body == {
        "message": "Index not yet available. Try again later",
        "code": 110000,
        "documents_indexed": 0,
        "retry_after": 5,
    }
    assert len(await result_ids(app, content="x")) == 1
    for lag_s, is_incomplete in (600, True), (9, False):
        app.leader.search.behind_since = app.clock.now() - lag_s
        reply = await app.call("guild_search", BOB, **request)
        assert (reply["total_results"], reply["doing_deep_historical_index"]) == (1, is_incomplete)
    app.leader.search.ready = False
    error = await app.expect_error(INDEX_NOT_READY, "guild_search", BOB, **request)
    assert error.extra["documents_indexed"] == 1
    assert app.leader.search.index is not None
    await app.leader.search.index.close()
    app.leader.search.index = None
    await app.expect_error(INDEX_NOT_READY, "guild_search", BOB, **request)


async def test_a_rebuilt_index_finds_the_same_messages(
    solo_app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(steps, "PAGE_SIZE", 2)
    ids = [await say(solo_app, ANN, f"word {i}", (TEXT, HIDDEN)[i % 2]) for i in range(7)]
    await solo_app.call("create_pin", ANN, channel_id=TEXT, message_id=ids[2])
    assert await result_ids(solo_app, content="word") == ids[::-1]
    assert await clear_search_index(solo_app.leader) == 7
    solo_app.take_events()
    request = {"query": {}, "guild_id": GUILD}
    await solo_app.expect_error(INDEX_NOT_READY, "guild_search", ANN, **request)
    # Changes during the rebuild are not lost, whether their messages are indexed already or not.
    assert await search.step(solo_app.leader) == 2
    await solo_app.call("delete_message", ANN, channel_id=TEXT, message_id=ids[0])
    late = await say(solo_app, ANN, "word late")
    assert await result_ids(solo_app, content="word") == [late, *ids[:0:-1]]
    assert await result_ids(solo_app, pinned="true") == [ids[2]]
    assert await check_stores(solo_app.leader) == []


async def test_another_process_indexes_a_busy_chat(
    solo_app: AppHarness, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(steps, "BUSY_BULK_SIZE", 5)
    monkeypatch.setattr(load, "RATE_WINDOW_S", 0)
    monkeypatch.setattr(load, "BUSY_CALLS_PER_S", 0)
    monkeypatch.setattr(bulk, "STEP_TIMEOUT_S", 100)  # Other tests leave little spare time.
    assert solo_app.leader.search.index is not None
    await solo_app.leader.search.index.close()
    solo_app.leader.search.index = await FtsIndex.open(tmp_path / "search.db")
    await search.catch_up(solo_app.leader)
    ids = []
    for count, processes in ((4, 0), (5, 1), (1, 1)):
        ids += [await say(solo_app, ANN, "word") for _ in range(count)]
        assert await result_ids(solo_app, content="word") == ids[::-1]
        assert len(writers(tmp_path)) == processes


async def test_new_messages_are_found_while_the_index_is_renewed(
    solo_app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(steps, "PAGE_SIZE", 2)
    ids = [await say(solo_app, ANN, f"word {i}") for i in range(7)]
    assert await result_ids(solo_app, content="word") == ids[::-1]
    index = solo_app.leader.search.index
    assert index is not None
    # An upgrade with a new index format leaves this state.
    progress = await index.progress()
    await index.put((), (), type(progress)(progress.cursor, renewing=True))
    late = await say(solo_app, ANN, "word late")
    await solo_app.call("delete_message", ANN, channel_id=TEXT, message_id=ids[0])
    assert await search.step(solo_app.leader)
    query = {"content": "word"}
    reply = await solo_app.call("guild_search", ANN, query=query, guild_id=GUILD)
    assert [int(message[0]["id"]) for message in reply["messages"]] == [late, *ids[:0:-1]]
    assert reply["doing_deep_historical_index"]
    reply = await run_search(solo_app, content="word")
    assert (reply["total_results"], reply["doing_deep_historical_index"]) == (7, False)


async def test_a_gap_in_the_journal_rebuilds_the_index(
    solo_app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = await say(solo_app, ANN, "word")
    assert await result_ids(solo_app, content="word") == [first]
    ids = [await say(solo_app, ANN, "word") for _ in range(3)]
    rows = await solo_app.leader.log.journal(0, 100)
    await solo_app.leader.log.trim(rows[-1].n)
    assert await result_ids(solo_app, content="word") == [*ids[::-1], first]


async def test_an_older_log_rebuilds_the_index(solo_app: AppHarness) -> None:
    await say(solo_app, ANN, "word")
    await search.catch_up(solo_app.leader)
    assert solo_app.leader.search.index is not None
    progress = await solo_app.leader.search.index.progress()
    ahead = type(progress)(progress.cursor + 5, built=True)
    await solo_app.leader.search.index.put((), (), ahead)
    assert len(await result_ids(solo_app, content="word")) == 1
    assert await solo_app.leader.search.index.progress() == progress


async def test_deleting_a_channel_removes_its_messages_from_the_index(solo_app: AppHarness) -> None:
    await say(solo_app, ANN, "x")
    kept = await say(solo_app, ANN, "y", HIDDEN)
    await search.catch_up(solo_app.leader)
    await solo_app.call("delete_channel", ANN, channel_id=TEXT)
    assert await result_ids(solo_app) == [kept]
    await expire(solo_app)
    assert await search.prune_deleted_channels(solo_app.leader) == 1
    assert await search.prune_deleted_channels(solo_app.leader) == 0
    assert solo_app.leader.search.index is not None
    assert await solo_app.leader.search.index.channels() == [HIDDEN]
    assert await solo_app.leader.search.index.count() == 1
    assert await check_stores(solo_app.leader) == []


async def test_the_index_follows_new_messages_in_the_background(
    solo_app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search, "BATCH_DELAY_S", 0.0)
    solo_app.leader.tasks.start(search.run(solo_app.leader), name="search")
    await say(solo_app, ANN, "word")
    assert solo_app.leader.search.index is not None
    async with asyncio.timeout(10):
        while not await solo_app.leader.search.index.count():
            pass
        await clear_search_index(solo_app.leader)
        indexing = solo_app.leader.search
        # The index is complete again, and its status says so.
        while (
            not await solo_app.leader.search.index.count()
            or not indexing.ready
            or indexing.behind_since
        ):
            pass


VOCABULARY = ["ant", "bee", "beetle", "cat", "dog", "東京", "京都", "é", "a", "https://x.example/"]
SEED = 20_261_127


async def test_results_equal_a_scan_of_all_messages(solo_app: AppHarness) -> None:
    """Compare random messages, edits, deletions, pins and permissions with a simple scan."""
    rng = random.Random(SEED)
    texts: dict[int, tuple[int, int, str]] = {}
    pins: set[int] = set()
    hidden = False
    for round_ in range(12):
        for _ in range(10):
            solo_app.clock.seconds += 10
            content = " ".join(rng.choices(VOCABULARY, k=rng.randint(1, 6)))
            act, channel = rng.random(), rng.choice([TEXT, HIDDEN])
            if act < 0.6 or not texts:
                who = ANN if hidden else rng.choice([ANN, CAT])
                texts[await say(solo_app, who, content, channel)] = (channel, who, content)
                continue
            message = rng.choice([*texts])
            channel, who, _ = texts[message]
            at = {"channel_id": channel, "message_id": message}
            if hidden and who == CAT:
                continue
            if act < 0.8:
                await solo_app.call("update_message", who, {"content": content}, **at)
                texts[message] = (channel, who, content)
            elif act < 0.9:
                await solo_app.call("delete_message", who, **at)
                del texts[message]
                pins.discard(message)
            elif message not in pins:
                await solo_app.call("create_pin", ANN, **at)
                pins.add(message)
        if rng.random() < 0.5:
            hidden = not hidden
            bit = str(int(P.VIEW_CHANNEL if rng.random() < 0.5 else P.READ_MESSAGE_HISTORY))
            body = {"type": 0, "deny": bit if hidden else "0", "allow": "0"}
            at = {"channel_id": TEXT, "overwrite_id": GUILD}
            await solo_app.call("set_channel_permission_overwrite", ANN, body, **at)
        if round_ == 6:
            await clear_search_index(solo_app.leader)
        for who, sees in ((ANN, {TEXT, HIDDEN}), (BOB, set() if hidden else {TEXT})):
            word = rng.choice(VOCABULARY)
            author, pinned = rng.choice([ANN, CAT]), rng.random() < 0.5
            wanted = tokenize(word)
            expected = [
                message
                for message, (channel, by, text) in texts.items()
                if channel in sees and by == author and (message in pins) == pinned
                if _has(tokenize(text), wanted)
            ]
            query = {"content": f'"{word}"', "author_id": author, "pinned": str(pinned).lower()}
            reply = await run_search(solo_app, who, **query)
            ids = [int(message["id"]) for (message,) in reply["messages"]]
            where = f"seed {SEED}, round {round_}, {query}"
            assert reply["total_results"] == len(expected), where
            assert ids == sorted(expected, reverse=True)[:25], where
            as_text = {name: str(value) for name, value in query.items()}
            everywhere = await solo_app.call("global_search", who, query=as_text)
            for field in ("messages", "total_results"):
                assert everywhere[field] == reply[field], where
    assert await check_stores(solo_app.leader) == []


def _has(text: list[str], phrase: list[str]) -> bool:
    return any(text[i : i + len(phrase)] == phrase for i in range(len(text)))


async def test_an_unreadable_index_is_rebuilt(solo_app: AppHarness, tmp_path: Any) -> None:
    path = tmp_path / "search.db"
    index = await FtsIndex.open(path)
    await index.close()
    path.write_bytes(b"no database at all" * 1000)
    index = await FtsIndex.open(path)
    assert await index.count() == 0
    await index.close()
