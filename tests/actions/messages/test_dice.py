"""Dice rolls as messages: nobody chooses a result."""

import random
from typing import Any

import pytest

from hearth.actions.messages import create
from hearth.core.errors import (
    INVALID_FORM,
    INVALID_MESSAGE_TYPE,
    MESSAGE_BLOCKED,
    ROLL_NOT_EDITABLE,
    SLOWMODE,
    ApiError,
)
from hearth.core.messages.dice import parse_roll, read_roll, roll_content, roll_dice
from hearth.core.messages.models import Message, message_object
from hearth.core.users.models import User
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.automod import rule
from tests.support.actions.interactions import NOBODY
from tests.support.actions.messages import at, post, result_ids


async def roll(app: AppHarness, text: str, **more: Any) -> dict[str, Any]:
    return await post(app, BOB, TEXT, {"content": text, "roll": True, **more})


async def newest(app: AppHarness) -> dict[str, Any]:
    return (await app.call("list_messages", ANN, channel_id=TEXT))[0]


async def test_a_roll_is_an_ordinary_message_with_a_result(app: AppHarness) -> None:
    first = await post(app, ANN, TEXT, {"content": "Roll for it"})
    sent = await roll(app, f"d20+3 Dodge <@{ANN}>", message_reference={"message_id": first["id"]})
    face = sent["roll"]["terms"][0]["dice"][0]["value"]
    assert sent["roll"]["total"] == face + 3
    assert sent["content"] == f"🎲 1d20 [{face}] + 3 = **{face + 3}**\nDodge <@{ANN}>"
    assert (sent["type"], sent["mentions"][0]["id"]) == (19, str(ANN))
    assert (await newest(app))["roll"] == sent["roll"]
    assert await result_ids(app, content="dodge") == [int(sent["id"])]


async def test_every_side_comes_up(app: AppHarness) -> None:
    (term,) = (await roll(app, "100d3"))["roll"]["terms"]
    assert {die["value"] for die in term["dice"]} == {1, 2, 3}


async def test_a_retry_does_not_roll_again(app: AppHarness) -> None:
    once = {"nonce": "1", "enforce_nonce": True}
    first, second = await roll(app, "20d1000", **once), await roll(app, "20d1000", **once)
    assert (first["id"], first["roll"]) == (second["id"], second["roll"])


async def test_a_deleted_roll_leaves_a_gap_in_the_numbers(app: AppHarness) -> None:
    first, second = await roll(app, "d20"), await roll(app, "d20")
    await app.call("delete_message", BOB, **at(second))
    third = await roll(app, "d20")
    anns = await post(app, ANN, TEXT, {"content": "d20", "roll": True})
    assert [sent["roll"]["number"] for sent in (first, third, anns)] == [1, 3, 1]
    app.clock.seconds += 86_401
    assert (await roll(app, "d20"))["roll"]["number"] == 1


async def test_the_numbers_continue_after_a_restart(app: AppHarness) -> None:
    await roll(app, "d20")
    await roll(app, "d20")
    await post(app, ANN, TEXT, {"content": "d20", "roll": True})
    await post(app, BOB, TEXT, {"content": "Ouch"})
    app.leader_of(GUILD).counters.calls.rows.clear()
    assert (await roll(app, "d20"))["roll"]["number"] == 3


async def test_a_character_rolls_in_the_first_message_of_a_post(app: AppHarness) -> None:
    mira = await app.call("create_character", ANN, {"name": "Mira"})
    forum = await app.call("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    message = {"content": "d20", "roll": True, "character_id": mira["id"]}
    body = {"name": "Ambush", "message": message}
    first = (await app.call("create_thread", ANN, body, channel_id=int(forum["id"])))["message"]
    assert (first["character"]["name"], first["roll"]["number"]) == ("Mira", 1)


@pytest.mark.parametrize("text", ["d%", "-1 + 4d6kl3 - d4 Axe [2]", "100d1000kh50", "d20+5 adv"])
def test_an_import_reads_a_roll_back(text: str) -> None:
    terms, label = parse_roll(text)
    dice = roll_dice(terms, random.Random(text).randrange)
    assert read_roll(roll_content(dice, label)) == dice


@pytest.mark.parametrize("result", ["1d6 [7] = **7**", "1d6 [1] = **6**", "2d6 [1] = **1**", "a"])
def test_an_import_refuses_an_impossible_roll(result: str) -> None:
    assert read_roll(f"🎲 {result}") is None


async def test_a_result_cannot_be_changed(app: AppHarness) -> None:
    sent = await roll(app, "d20")
    for edit in ({"content": "🎲 1d20 [20] = **20**"}, {"embeds": [{"title": "20"}]}):
        await app.expect_error(ROLL_NOT_EDITABLE, "update_message", BOB, edit, **at(sent))
    page = {"role_ids": [str(GUILD)]}
    await app.expect_error(INVALID_MESSAGE_TYPE, "put_page", BOB, page, **at(sent))
    hidden = await app.call("update_message", BOB, {"flags": 4}, **at(sent))
    assert (hidden["roll"], hidden["content"]) == (sent["roll"], sent["content"])


async def test_copies_are_only_text(app: AppHarness) -> None:
    sent = await roll(app, "d20")
    typed = await post(app, BOB, TEXT, {"content": sent["content"]})
    copy = {"content": sent["content"], "roll": sent["roll"]}
    edited = await app.call("update_message", BOB, copy, **at(typed))
    reference = {"type": 1, "message_id": sent["id"], "channel_id": str(TEXT)}
    forward = await post(app, BOB, TEXT, {"message_reference": reference, "roll": True})
    snapshot = forward["message_snapshots"][0]["message"]
    hook = await app.call("create_webhook", ANN, {"name": "hook"}, channel_id=TEXT)
    token: Any = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    await app.call("execute_webhook", NOBODY, copy, **token)
    for shown in (typed, edited, snapshot, await newest(app)):
        assert (shown["content"], shown.get("roll")) == (sent["content"], None)
    assert "roll" not in forward


async def test_automod_sees_the_label_and_never_the_result(app: AppHarness) -> None:
    await rule(app, trigger_metadata={"keyword_filter": ["cat"], "regex_patterns": [r"\d"]})
    assert "roll" in await roll(app, "d20 Dog")
    with pytest.raises(ApiError) as refused:
        await roll(app, "d20 cat")
    assert refused.value.error is MESSAGE_BLOCKED


async def test_a_refused_roll_rolls_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await app.call("update_channel", ANN, {"rate_limit_per_user": 60}, channel_id=TEXT)
    app.take_events()
    body = {"content": "d20 + str", "roll": True}
    await app.expect_error(INVALID_FORM, "create_message", BOB, body, channel_id=TEXT)
    await roll(app, "d20")
    monkeypatch.delattr(create, "roll_dice")
    body["content"] = "d20"
    await app.expect_error(SLOWMODE, "create_message", BOB, body, channel_id=TEXT)


def test_a_bot_needs_the_content_intent() -> None:
    dice = roll_dice(parse_roll("d6")[0], lambda _: 0)
    message = Message(id=1, channel_id=2, author_id=3, type=0, content="", roll=dice)
    author = User(id=3, username="bob")
    assert message_object(message, author).roll
    assert not message_object(message, author, with_content=False).roll
