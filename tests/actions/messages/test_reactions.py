"""Reactions: replies, rejections and events."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.errors import (
    MAX_REACTIONS,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    REACTION_BLOCKED,
    STORAGE_FULL,
    UNKNOWN_EMOJI,
    UNKNOWN_MESSAGE,
    ApiError,
    ErrorSpec,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.memory_log import MemoryLog

OWN, SECRET, AWAY, GONE = 5001, 5002, 5003, 5004
NEXT = 3000


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    env.leader.settings.scale = env.entry.settings.scale = 1000.0
    yield env
    assert await env.leader.log.check() == []
    await env.close()


@pytest.fixture
async def message(app: AppHarness) -> int:
    """Send a message as ann."""
    sent = await app.call("create_message", ANN, {"content": "hi"}, channel_id=TEXT)
    app.take_events()
    return int(sent["id"])


def at(message: int, emoji: str | None = None, **more: Any) -> dict[str, Any]:
    """Return the path parameters of a message."""
    named = {} if emoji is None else {"emoji_name": emoji}
    return {"channel_id": TEXT, "message_id": message, **named, **more}


async def react(app: AppHarness, who: int, message: int, emoji: str) -> None:
    assert await app.call("add_my_message_reaction", who, **at(message, emoji)) is None


async def shown(app: AppHarness, message: int, who: int = ANN) -> list[tuple[str, int, bool]]:
    """Return the reactions of a message, and check that both read operations agree."""
    one = await app.call("get_message", who, **at(message))
    page = await app.call("list_messages", who, channel_id=TEXT)
    older = await app.call(
        "list_messages", who, query={"before": str(message + 1)}, channel_id=TEXT
    )
    assert one in page
    assert one in older
    return [(r["emoji"]["name"], r["count"], r["me"]) for r in one.get("reactions", [])]


async def expect_error(
    app: AppHarness, error: ErrorSpec, name: str, who: int, **params: Any
) -> None:
    with pytest.raises(ApiError) as caught:
        await app.call(name, who, **params)
    assert caught.value.error is error
    assert app.take_events() == []


async def test_reactions_are_announced_and_counted(app: AppHarness, message: int):
    await react(app, BOB, message, "👍")
    event = app.commits[-1].events[0]
    aggregate = await app.entry.load_aggregate(GUILD)
    assert event.data(aggregate) | {"member": None, "emoji": None} == {
        "user_id": str(BOB),
        "channel_id": str(TEXT),
        "message_id": str(message),
        "guild_id": str(GUILD),
        "member": None,
        "emoji": None,
        "message_author_id": str(ANN),
        "burst": False,
        "type": 0,
    }
    assert app.take_events() == ["MESSAGE_REACTION_ADD"]
    await react(app, CAT, message, "👍")
    await react(app, BOB, message, "❤")
    assert app.take_events() == ["MESSAGE_REACTION_ADD"] * 2
    assert await shown(app, message, CAT) == [("👍", 2, True), ("❤️", 1, False)]
    whole = (await app.call("get_message", BOB, **at(message)))["reactions"][0]
    assert whole == {
        "emoji": {"id": None, "name": "👍"},
        "count": 2,
        "count_details": {"normal": 2, "burst": 0},
        "burst_colors": [],
        "me": True,
        "me_burst": False,
    }


async def test_a_message_without_reactions_has_no_key(app: AppHarness, message: int):
    assert "reactions" not in await app.call("get_message", BOB, **at(message))


async def test_repeating_a_reaction_changes_nothing(app: AppHarness, message: int):
    await react(app, BOB, message, "❤️")
    app.take_events()
    await react(app, BOB, message, "❤")
    assert app.take_events() == []
    assert await shown(app, message) == [("❤️", 1, False)]
    where = at(message, "❤")
    await app.call("delete_my_message_reaction", BOB, **where)
    assert app.take_events() == ["MESSAGE_REACTION_REMOVE"]
    await app.call("delete_my_message_reaction", BOB, **where)
    assert app.take_events() == []
    assert await shown(app, message) == []


async def test_simultaneous_reactions_are_each_counted_once(app: AppHarness, message: int):
    await asyncio.gather(
        *(react(app, who, message, "👍") for who in (ANN, BOB, CAT) for _ in range(5))
    )
    assert app.take_events().count("MESSAGE_REACTION_ADD") == 3
    assert await shown(app, message) == [("👍", 3, True)]


@pytest.mark.parametrize(
    "text", ["", "a", "hi", "1", "🇽🇽", "👍👍", "👩\u200d👩", "name:", "x:y", ":", "x" * 200]
)
async def test_texts_that_are_no_emoji_are_rejected(app: AppHarness, message: int, text: str):
    for name in (
        "add_my_message_reaction",
        "delete_my_message_reaction",
        "list_message_reactions_by_emoji",
    ):
        await expect_error(app, UNKNOWN_EMOJI, name, ANN, **at(message, text))


async def test_reacting_to_a_missing_message_is_rejected(app: AppHarness, message: int):
    for name in (
        "add_my_message_reaction",
        "delete_my_message_reaction",
        "delete_all_message_reactions_by_emoji",
        "list_message_reactions_by_emoji",
    ):
        await expect_error(app, UNKNOWN_MESSAGE, name, ANN, **at(5, "👍"))
    await expect_error(app, UNKNOWN_MESSAGE, "delete_all_message_reactions", ANN, **at(5))
    both = await asyncio.gather(
        app.call("delete_message", ANN, **at(message)),
        app.call("add_my_message_reaction", BOB, **at(message, "👍")),
        return_exceptions=True,
    )
    assert isinstance(both[1], ApiError)
    assert both[1].error is UNKNOWN_MESSAGE
    assert app.take_events() == ["MESSAGE_DELETE"]


async def everyone_may(app: AppHarness, bits: int) -> None:
    await app.call(
        "update_guild_role", ANN, {"permissions": str(bits)}, guild_id=GUILD, role_id=GUILD
    )
    app.take_events()


async def test_only_a_new_emoji_needs_the_permission(app: AppHarness, message: int):
    await everyone_may(app, P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
    await expect_error(
        app, MISSING_PERMISSIONS, "add_my_message_reaction", BOB, **at(message, "👍")
    )
    await react(app, ANN, message, "👍")
    await react(app, BOB, message, "👍")
    assert await shown(app, message) == [("👍", 2, True)]


async def test_reactions_need_the_message_history_permission(app: AppHarness, message: int):
    await everyone_may(app, P.VIEW_CHANNEL | P.ADD_REACTIONS)
    for name in ("add_my_message_reaction", "list_message_reactions_by_emoji"):
        await expect_error(app, MISSING_PERMISSIONS, name, BOB, **at(message, "👍"))
    hidden = {**at(message, "👍"), "channel_id": HIDDEN}
    await expect_error(app, MISSING_ACCESS, "add_my_message_reaction", BOB, **hidden)


async def test_members_in_timeout_cannot_react(app: AppHarness, message: int):
    await react(app, ANN, message, "👍")
    until = "2027-01-16T08:30:00+00:00"
    body = {"communication_disabled_until": until}
    await app.call("update_guild_member", ANN, body, guild_id=GUILD, user_id=BOB)
    app.take_events()
    await expect_error(
        app, MISSING_PERMISSIONS, "add_my_message_reaction", BOB, **at(message, "👍")
    )


async def test_a_message_has_up_to_twenty_different_reactions(app: AppHarness, message: int):
    for number in range(20):
        await react(app, BOB, message, chr(0x1F600 + number))
    app.take_events()
    await expect_error(app, MAX_REACTIONS, "add_my_message_reaction", ANN, **at(message, "👍"))
    await react(app, ANN, message, chr(0x1F600))
    assert len(await shown(app, message)) == 20


async def test_moderators_remove_reactions(app: AppHarness, message: int):
    for who, emoji in ((ANN, "👍"), (BOB, "👍"), (ANN, "👎"), (BOB, "🎉")):
        await react(app, who, message, emoji)
    app.take_events()
    theirs = at(message, "👍", user_id=ANN)
    await expect_error(app, MISSING_PERMISSIONS, "delete_user_message_reaction", BOB, **theirs)
    await app.call("delete_user_message_reaction", CAT, **theirs)
    assert app.take_events() == ["MESSAGE_REACTION_REMOVE"]
    await app.call("delete_user_message_reaction", CAT, **theirs)
    assert app.take_events() == []
    name = "delete_all_message_reactions_by_emoji"
    await expect_error(app, MISSING_PERMISSIONS, name, BOB, **at(message, "👎"))
    await app.call(name, CAT, **at(message, "👎"))
    assert app.take_events() == ["MESSAGE_REACTION_REMOVE_EMOJI"]
    assert await shown(app, message) == [("👍", 1, False), ("🎉", 1, False)]
    name = "delete_all_message_reactions"
    await expect_error(app, MISSING_PERMISSIONS, name, BOB, **at(message))
    await app.call(name, CAT, **at(message))
    assert app.take_events() == ["MESSAGE_REACTION_REMOVE_ALL"]
    await app.call(name, CAT, **at(message))
    assert app.take_events() == []


async def test_users_who_reacted_come_in_pages(app: AppHarness, message: int):
    for who in (CAT, ANN, BOB):
        await react(app, who, message, "👍")

    async def listed(**query: str) -> list[str]:
        found = await app.call(
            "list_message_reactions_by_emoji", BOB, query=query, **at(message, "👍")
        )
        return [user["username"] for user in found]

    assert await listed() == ["ann", "bob", "cat"]
    assert await listed(limit="2") == ["ann", "bob"]
    assert await listed(after=str(ANN), limit="1", type="0") == ["bob"]
    assert await listed(type="1") == []
    for query in ({"limit": "0"}, {"limit": "101"}, {"type": "2"}, {"after": "x"}):
        with pytest.raises(ApiError, match="50035"):
            await listed(**query)


async def test_a_full_disk_allows_only_removing_reactions(app: AppHarness, message: int):
    await react(app, BOB, message, "👍")
    app.take_events()
    log = app.leader.log
    assert isinstance(log, MemoryLog)
    log.full = True
    await expect_error(app, STORAGE_FULL, "add_my_message_reaction", CAT, **at(message, "👍"))
    await app.call("delete_my_message_reaction", BOB, **at(message, "👍"))
    assert app.take_events() == ["MESSAGE_REACTION_REMOVE"]
    log.full = False


async def test_deleting_a_message_deletes_its_reactions(app: AppHarness, message: int):
    await react(app, BOB, message, "👍")
    await app.call("delete_message", ANN, **at(message))
    assert await app.log.mark_users(TEXT, message, "r👍".encode(), 0, 9) == []


# Custom emojis


@pytest.fixture
async def emojis(app: AppHarness) -> None:
    """Create an emoji in the guild and one in another guild of bob."""
    await app.leader.save(
        [
            Guild(id=NEXT, name="Next", owner_id=ANN),
            Role(id=NEXT, guild_id=NEXT, name="@everyone", permissions=DEFAULT_PERMISSIONS),
            Member(guild_id=NEXT, user_id=BOB, joined_at_ms=1),
            Emoji(id=AWAY, guild_id=NEXT, name="away", animated=True),
        ],
        aggregate_id=NEXT,
    )
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(
            aggregate,
            save=[
                Emoji(id=OWN, guild_id=GUILD, name="own"),
                Emoji(id=SECRET, guild_id=GUILD, name="secret", roles=(MODS,)),
                Emoji(id=GONE, guild_id=GUILD, name="gone", available=False),
            ],
        )
    await asyncio.sleep(0)
    app.take_events()


@pytest.mark.usefixtures("emojis")
async def test_members_react_with_custom_emojis_of_the_guild(app: AppHarness, message: int):
    for text in ("own:5001", "a:own:5001", ":own:5001", "whatever:5001"):
        await react(app, BOB, message, text)
    assert app.take_events() == ["MESSAGE_REACTION_ADD"]
    found = (await app.call("get_message", BOB, **at(message)))["reactions"]
    assert [r["emoji"] for r in found] == [{"id": "5001", "name": "own", "animated": False}]
    await expect_error(
        app, UNKNOWN_EMOJI, "add_my_message_reaction", ANN, **at(message, f"x:{GONE}")
    )
    secret = at(message, f"secret:{SECRET}")
    await expect_error(app, UNKNOWN_EMOJI, "add_my_message_reaction", BOB, **secret)
    await app.call("add_my_message_reaction", CAT, **secret)
    # Everyone can add to an existing reaction.
    await app.call("add_my_message_reaction", BOB, **secret)
    assert (await shown(app, message, BOB))[1] == ("secret", 2, True)


@pytest.mark.usefixtures("emojis")
async def test_emojis_of_other_guilds_need_a_permission(app: AppHarness, message: int):
    away = at(message, f"away:{AWAY}")
    await expect_error(app, UNKNOWN_EMOJI, "add_my_message_reaction", CAT, **away)
    await everyone_may(app, DEFAULT_PERMISSIONS & ~P.USE_EXTERNAL_EMOJIS)
    await expect_error(app, MISSING_PERMISSIONS, "add_my_message_reaction", BOB, **away)
    await everyone_may(app, DEFAULT_PERMISSIONS | P.USE_EXTERNAL_EMOJIS)
    await app.call("add_my_message_reaction", BOB, **away)
    found = (await app.call("get_message", CAT, **at(message)))["reactions"]
    assert [r["emoji"] for r in found] == [{"id": "5003", "name": "away", "animated": True}]
    await app.call("add_my_message_reaction", CAT, **away)
    app.commits.pop()
    await app.call("delete_my_message_reaction", BOB, **away)
    received = [event for commit in app.commits for event in commit.events]
    assert [(e.name, e.emoji.name, e.emoji.animated) for e in received] == [
        ("MESSAGE_REACTION_ADD", "away", True),
        ("MESSAGE_REACTION_REMOVE", "away", True),
    ]


async def test_users_blocked_by_the_author_cannot_react(app: AppHarness, message: int):
    await react(app, BOB, message, "👍")
    await app.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    app.take_events()
    for emoji in ("👎", "👍"):
        await expect_error(
            app, REACTION_BLOCKED, "add_my_message_reaction", BOB, **at(message, emoji)
        )
    # Blocked users can still remove their reactions, and other users can react.
    await app.call("delete_my_message_reaction", BOB, **at(message, "👍"))
    await react(app, CAT, message, "👎")
    # A user can react to messages of users whom they blocked.
    written = await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    await react(app, ANN, int(written["id"]), "👍")
    await app.call("delete_relationship", ANN, user_id=BOB)
    await react(app, BOB, message, "👍")
