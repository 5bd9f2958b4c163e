"""Who may move which messages where, and what they must confirm first."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.render import try_fetch_message
from hearth.actions.moderation.moves import checks, operations
from hearth.core.community.archive.rules import is_public_message
from hearth.core.errors import (
    MAX_PINS,
    MESSAGE_NOT_MOVABLE,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    MOVE_NOT_CONFIRMED,
    NOT_A_TEXT_CHANNEL,
    THREAD_LOCKED,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    WRONG_CHANNEL_TYPE,
    ErrorSpec,
)
from hearth.core.guilds.channels import Channel
from hearth.core.imports.bridge.models import INBOUND, OUTBOUND
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.moves import find_obstacle, relocate
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.messages import say
from tests.support.actions.moves import call, channel, contents, form, locate, move, thread, undo
from tests.support.actions.retention import run_for, set_rule

PLAIN = Message(id=5, channel_id=1, author_id=BOB, type=0, content="text")


async def refuse(
    app: AppHarness, error: ErrorSpec, body: Any, source: int = TEXT, who: int = CAT
) -> dict[str, Any]:
    app.clock.seconds += 3
    app.take_events()
    return {**(await app.expect_error(error, "move_messages", who, body, channel_id=source)).extra}


async def deny(app: AppHarness, channel_id: int, bits: int, user_id: int = CAT) -> None:
    params = {"channel_id": channel_id, "overwrite_id": user_id}
    body = {"type": 1, "deny": str(bits)}
    await call(app, "set_channel_permission_overwrite", ANN, body, **params)


@pytest.mark.parametrize(
    ("end", "permission"),
    [
        ("source", P.MANAGE_MESSAGES),
        ("source", P.READ_MESSAGE_HISTORY),
        ("target", P.MANAGE_MESSAGES),
        ("target", P.READ_MESSAGE_HISTORY),
        ("target", P.SEND_MESSAGES),
        ("target", P.CREATE_PUBLIC_THREADS),
        ("target", P.PIN_MESSAGES),
    ],
)
async def test_each_permission_is_needed(app: AppHarness, end: str, permission: int) -> None:
    other, id = await channel(app), await say(app, BOB, "text")
    await call(app, "create_pin", ANN, channel_id=TEXT, message_id=id)
    await deny(app, TEXT if end == "source" else other, permission)
    await refuse(app, MISSING_PERMISSIONS, form([id], other, name="new"))


async def test_the_target_must_be_a_place_for_these_messages(app: AppHarness) -> None:
    id, forum, locked = (
        await say(app, CAT, "text"),
        await channel(app, type=15),
        await thread(app, type=11),
    )
    await call(app, "update_channel", ANN, {"locked": True}, channel_id=locked)
    foreign = int((await call(app, "create_my_guild", CAT, {"name": "Club"}))["system_channel_id"])
    await refuse(app, UNKNOWN_CHANNEL, form([id], foreign))
    await refuse(app, MISSING_ACCESS, form([id], await thread(app, type=12)))
    await refuse(app, THREAD_LOCKED, form([id], locked))
    await refuse(app, THREAD_LOCKED, form([id], TEXT), locked)
    await refuse(app, NOT_A_TEXT_CHANNEL, form([id], forum))
    await refuse(app, WRONG_CHANNEL_TYPE, form([id], await channel(app, type=2), name="new"))
    await refuse(app, WRONG_CHANNEL_TYPE, form(None, HIDDEN))
    await refuse(app, MISSING_PERMISSIONS, form(None, HIDDEN), await thread(app, type=11))
    await refuse(app, UNKNOWN_MESSAGE, form([id], TEXT), HIDDEN)


async def test_authors_must_keep_access_to_their_messages(app: AppHarness) -> None:
    id, blind = await say(app, BOB, "text"), await channel(app)
    private = await thread(app, type=12, who=CAT)
    await deny(app, blind, P.READ_MESSAGE_HISTORY, BOB)
    for target in HIDDEN, private, blind:
        extra = await refuse(app, MESSAGE_NOT_MOVABLE, form([id], target))
        assert extra == {"reason": "author_access", "message_id": str(id), "author_id": str(BOB)}
    await call(app, "add_thread_member", CAT, channel_id=private, user_id=BOB)
    await move(app, [id], private)
    assert await contents(app, private) == ["text"]


async def test_a_link_needs_the_history_of_the_target(app: AppHarness) -> None:
    other, id = await channel(app), await say(app, CAT, "text")
    await move(app, [id], other)
    await deny(app, other, P.READ_MESSAGE_HISTORY, BOB)
    assert await locate(app, id, BOB) is None
    app.take_events()
    await app.expect_error(UNKNOWN_MESSAGE, "delete_message", BOB, channel_id=TEXT, message_id=id)


@pytest.mark.parametrize("end", ["source", "target"])
async def test_undo_needs_both_ends(app: AppHarness, end: str) -> None:
    other, id = await channel(app), await say(app, BOB, "text")
    moved = await move(app, [id], other)
    await deny(app, TEXT if end == "source" else other, P.MANAGE_MESSAGES)
    assert (await undo(app, moved, who=CAT))["undone"] == []
    assert await contents(app, other) == ["text"]


async def test_a_wider_audience_needs_a_confirmation_and_is_never_published(
    app: AppHarness,
) -> None:
    adult = await channel(app, nsfw=True)
    private, shared = await thread(app, type=12, who=CAT), await thread(app, type=12, who=CAT)
    await call(app, "add_thread_member", CAT, channel_id=shared, user_id=BOB)
    forum = Channel(id=1, guild_id=GUILD, type=15, name="help")
    for source, target, warning in (
        (HIDDEN, TEXT, "readers"),
        (private, TEXT, "readers"),
        (private, shared, "readers"),
        (adult, TEXT, "age_restriction"),
        (shared, private, None),
        (TEXT, HIDDEN, None),
    ):
        id = await say(app, CAT, "text", source)
        if warning:
            extra = await refuse(app, MOVE_NOT_CONFIRMED, form([id], target), source)
            assert extra["warnings"] == [warning]
        body = form([id], target, accepted_warnings=[warning] if warning else [])
        await call(app, "move_messages", CAT, body, channel_id=source)
        await call(app, "update_message", CAT, {"content": "new"}, channel_id=target, message_id=id)
        moved = await try_fetch_message(app.leader, target, id)
        assert is_public_message(forum, moved, {CAT: "all"}) == (warning is None)


async def test_a_move_neither_prolongs_a_life_nor_silently_ends_it(app: AppHarness) -> None:
    brief, old = await channel(app), await say(app, BOB, "old")
    await set_rule(app, brief, message_days=2)
    await run_for(app, 5)
    extra = await refuse(
        app, MESSAGE_NOT_MOVABLE, form([await say(app, BOB, "x", brief)], TEXT), brief
    )
    assert extra == {"reason": "longer_retention"}
    assert await refuse(app, MOVE_NOT_CONFIRMED, form([old], brief)) == {"warnings": ["retention"]}
    moved = await move(app, [old], brief)
    await run_for(app, 0.9)
    await undo(app, moved)
    assert await contents(app, TEXT) == ["old"]


async def test_limits(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    forum = await channel(app, type=15)
    post = await thread(app, forum, BOB, message={"content": "question"})
    at = {"channel_id": post, "message_id": post}
    await call(app, "add_my_message_reaction", BOB, emoji_name="👍", **at)
    await call(app, "create_pin", ANN, **at)

    async def reason(body: Any) -> str:
        return (await refuse(app, MESSAGE_NOT_MOVABLE, body, post, ANN))["reason"]

    assert await reason(form([post], forum, name="again")) == "opens_post"
    monkeypatch.setattr(checks, "MAX_CHANNEL_PINS", 0)
    await refuse(app, MAX_PINS, form([post], TEXT), post)
    monkeypatch.setattr(checks, "MAX_MOVED_MARKS", 0)
    assert await reason(form([post], TEXT)) == "too_many_reactions"
    monkeypatch.setattr(operations, "MAX_MOVED_MESSAGES", 1)
    assert await reason(form(None, TEXT)) == "too_many_messages"


@pytest.mark.parametrize(
    ("fields", "obstacle"),
    [
        ({}, None),
        ({"components": b'[{"type":1,"components":[{"type":2,"url":"https://a.test"}]}]'}, None),
        ({"components": b'[{"type":1,"components":[{"type":2,"custom_id":"a"}]}]'}, "interactive"),
        ({"flags": MessageFlag.LOADING}, "interactive"),
        ({"id": MODS}, "interactive"),
        ({"type": 7}, "system_message"),
        ({"flags": MessageFlag.HAS_THREAD}, "has_thread"),
        ({"flags": MessageFlag.CROSSPOSTED}, "published"),
        ({"flags": MessageFlag.IS_CROSSPOST}, "published"),
    ],
)
def test_messages_that_depend_on_their_channel_stay(fields: Any, obstacle: str | None) -> None:
    assert find_obstacle(replace(PLAIN, **fields), role_menu_ids={MODS}) == obstacle


def test_consent_to_the_bridge_stays_behind() -> None:
    for mark, kept in (OUTBOUND, None), (INBOUND, INBOUND):
        moved = relocate(replace(PLAIN, bridge=mark, public=True), 2, is_widening=True)
        assert (moved.bridge, moved.public) == (kept, True)


async def test_the_undo_of_a_merge_needs_the_right_to_unlock(app: AppHarness) -> None:
    source = await thread(app, type=11)
    await say(app, BOB, "text", source)
    body = {"type": 1, "allow": str(P.MANAGE_THREADS)}
    at = {"channel_id": TEXT, "overwrite_id": CAT}
    await call(app, "set_channel_permission_overwrite", ANN, body, **at)
    moved = await move(app, None, TEXT, source)
    await deny(app, TEXT, P.MANAGE_THREADS)
    assert (await undo(app, moved, who=CAT))["undone"] == []
