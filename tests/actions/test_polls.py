"""Polls from their question to their result, in one World and in two."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.polls import end_due_polls
from hearth.actions.messages.reading import readable
from hearth.actions.threads.archiving import archive_idle
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    NOT_A_POLL,
    NOT_THE_AUTHOR,
    POLL_EXPIRED,
    POLL_STAYS,
    THREAD_ARCHIVED,
    USERS_ONLY,
    Refused,
)
from hearth.core.models.polls import OpenPoll
from hearth.core.operations import Principal
from hearth.core.permissions import EVERYONE, P
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.core.search import document
from hearth.core.wire import timestamp
from tests.actions.house import ANN, BOB, CAT, GUILD, TEXT, House
from tests.actions.test_commands import BOT, add_bots
from tests.actions.test_interactions import NOBODY, Play
from tests.actions.undoing import undo
from tests.components import Json
from tests.conformance.facts import faults, reply_faults

HOUR_S = 3600


def question(*texts: str, **more: Any) -> Json:
    answers = [{"poll_media": {"text": text}} for text in texts or ("Tea", "Coffee", "Water")]
    return {"question": {"text": "Drink?"}, "answers": answers, **more}


async def ask(house: House, who: int = BOB, **more: Any) -> dict[str, int]:
    """Post a poll, and return its place."""
    made = await house.call("create_message", who, {"poll": question(**more)}, channel_id=TEXT)
    assert reply_faults("create_message", made) == []
    house.told()
    return {"channel_id": TEXT, "message_id": int(made["id"])}


async def vote(house: House, who: int, at: Any, *answers: int) -> None:
    await house.call("create_poll_vote", who, {"answer_ids": answers}, **at)


async def counts(house: House, who: int, at: Any) -> list[tuple[int, int, bool]]:
    results = (await house.call("get_message", who, **at))["poll"]["results"]
    return [(each["id"], each["count"], each["me_voted"]) for each in results["answer_counts"]]


async def results(house: House) -> list[dict[str, str]]:
    """Return the fields of each result message."""
    messages = await house.call("list_messages", BOB, channel_id=TEXT)
    assert reply_faults("list_messages", messages) == []
    found = [each["embeds"][0] for each in messages if each["type"] == 46]
    return [{field["name"]: field["value"] for field in each["fields"]} for each in found]


async def test_people_vote_change_their_vote_and_take_it_back(house: House) -> None:
    at: Any = await ask(house)
    await vote(house, BOB, at, 1)
    await vote(house, CAT, at, 1)
    await vote(house, CAT, at, 1)
    assert house.told() == ["MESSAGE_POLL_VOTE_ADD"] * 2
    voters = await house.call("get_answer_voters", ANN, answer_id=1, **at)
    assert [each["username"] for each in voters["users"]] == ["bob", "cat"]
    rest = await house.call("get_answer_voters", ANN, query={"after": str(BOB)}, answer_id=1, **at)
    assert rest["users"] == voters["users"][1:]
    await vote(house, CAT, at, 3)
    place = {"user_id": str(CAT), "guild_id": str(GUILD)} | {k: str(v) for k, v in at.items()}
    assert await Play(house).events() == [
        ("MESSAGE_POLL_VOTE_ADD", 0, place | {"answer_id": 3}),
        ("MESSAGE_POLL_VOTE_REMOVE", 0, place | {"answer_id": 1}),
    ]
    assert await counts(house, CAT, at) == [(1, 1, False), (3, 1, True)]
    await vote(house, BOB, at)
    await house.call("delete_all_message_reactions", ANN, **at)
    assert await counts(house, BOB, at) == [(3, 1, False)]
    assert "reactions" not in await house.call("get_message", BOB, **at)


async def test_simultaneous_votes_leave_one_answer(house: House) -> None:
    at = await ask(house)
    await asyncio.gather(*(vote(house, CAT, at, id) for id in (1, 2, 3)))
    assert len(await counts(house, CAT, at)) == 1
    several = await ask(house, allow_multiselect=True)
    await vote(house, CAT, several, 3, 1, 3)
    assert await counts(house, CAT, several) == [(1, 1, True), (3, 1, True)]


async def test_wrong_votes_are_refused(house: House) -> None:
    await add_bots(house)
    at: Any = await ask(house)
    for chosen in ([4], [0], [1, 2]):
        await house.refused(INVALID_FORM, "create_poll_vote", CAT, {"answer_ids": chosen}, **at)
    one = {"answer_ids": [1]}
    await house.refused(USERS_ONLY, "create_poll_vote", BOT, one, **at)
    until = {"communication_disabled_until": timestamp(house.owner.wall_ms() + 60_000)}
    await house.call("update_guild_member", ANN, until, guild_id=GUILD, user_id=CAT)
    plain = await house.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    house.told()
    await house.refused(MISSING_PERMISSIONS, "create_poll_vote", CAT, one, **at)
    await house.refused(POLL_STAYS, "update_message", BOB, {"content": "x"}, **at)
    at["message_id"] = int(plain["id"])
    await house.refused(NOT_A_POLL, "create_poll_vote", BOB, one, **at)
    await house.refused(NOT_A_POLL, "poll_expire", ANN, **at)


@pytest.mark.parametrize("house", [1], indirect=True)
async def test_wrong_polls_are_refused_with_their_path(house: House) -> None:
    odd = [{"poll_media": {"text": "a", "emoji": emoji}} for emoji in ({"name": "x"}, {"id": 9})]
    for poll, path in (
        (question("a", " "), "answers.1.poll_media.text"),
        (question("a" * 56), "answers.0.poll_media.text"),
        (question(*"abcdefghijk"), "answers"),
        (question(duration=769), "duration"),
        (question(question={"text": " "}), "question.text"),
        (question(answers=odd), "answers.0.poll_media.emoji"),
        (question(answers=odd), "answers.1.poll_media.emoji"),
    ):
        house.clock.seconds += 5
        body = {"poll": poll}
        refused = await house.refused(INVALID_FORM, "create_message", BOB, body, channel_id=TEXT)
        errors = refused.more["errors"]["poll"]
        for key in path.split("."):
            errors = errors[key]
        assert "_errors" in errors
    without = {"permissions": str(EVERYONE & ~P.SEND_POLLS)}
    await house.call("update_guild_role", ANN, without, guild_id=GUILD, role_id=GUILD)
    house.told()
    body = {"poll": question()}
    await house.refused(MISSING_PERMISSIONS, "create_message", BOB, body, channel_id=TEXT)


async def test_the_author_ends_a_poll(house: House) -> None:
    answers = [{"poll_media": {"text": "Tea", "emoji": {"name": "🍵"}}}, *question()["answers"][1:]]
    at: Any = await ask(house, answers=answers)
    for who, answer in ((ANN, 1), (BOB, 1), (CAT, 2)):
        await vote(house, who, at, answer)
    house.told()
    await house.refused(NOT_THE_AUTHOR, "poll_expire", ANN, **at)
    ended = (await house.call("poll_expire", BOB, **at))["poll"]
    assert ended["results"]["is_finalized"]
    assert ended["expiry"] == timestamp(house.owner.wall_ms())
    (first, _, update), (second, _, result) = await Play(house).events()
    assert (first, second) == ("MESSAGE_UPDATE", "MESSAGE_CREATE")
    assert faults("MessageResponse", update, "") == faults("MessageResponse", result, "") == []
    assert [each["count"] for each in update["poll"]["results"]["answer_counts"]] == [2, 1]
    assert result["message_reference"]["message_id"] == str(at["message_id"])
    assert await results(house) == [
        {
            "poll_question_text": "Drink?",
            "victor_answer_votes": "2",
            "total_votes": "3",
            "victor_answer_id": "1",
            "victor_answer_text": "Tea",
            "victor_answer_emoji_name": "🍵",
        }
    ]
    assert await counts(house, BOB, at) == [(1, 2, True), (2, 1, False)]
    await house.refused(POLL_EXPIRED, "create_poll_vote", CAT, {"answer_ids": []}, **at)
    await house.refused(POLL_EXPIRED, "poll_expire", BOB, **at)
    assert await house.owner.directory.open_polls(9) == []


async def test_a_vote_beside_the_end_is_counted_or_refused(house: House) -> None:
    for turns in range(6):
        house.clock.seconds += 5
        at: Any = await ask(house)
        ending = asyncio.ensure_future(house.call("poll_expire", BOB, **at))
        for _ in range(turns):
            await asyncio.sleep(0)
        (outcome,) = await asyncio.gather(vote(house, CAT, at, 1), return_exceptions=True)
        await ending
        refused = isinstance(outcome, Refused)
        assert await counts(house, CAT, at) == ([] if refused else [(1, 1, True)])


async def test_polls_end_at_their_time(house: House) -> None:
    tie, deleted, _ = [await ask(house, duration=hours) for hours in (1, 1, 2)]
    await vote(house, ANN, tie, 1)
    await vote(house, CAT, tie, 2)
    await house.call("delete_message", BOB, **deleted)
    house.clock.seconds += HOUR_S - 2
    assert await end_due_polls(house.owner) == 2
    house.clock.seconds += 2
    house.told()
    await house.refused(POLL_EXPIRED, "create_poll_vote", BOB, {"answer_ids": [1]}, **tie)
    await end_due_polls(house.owner)
    expected = {"poll_question_text": "Drink?", "victor_answer_votes": "1", "total_votes": "2"}
    assert await results(house) == [expected]
    assert len(await house.owner.directory.open_polls(9)) == 1
    # The author was away, and has not read the result.
    await unread.step(house.owner)
    (state,) = await house.owner.directory.read_states(BOB)
    assert state.last_message_id < (house.owner.log.last_id(TEXT) or 0)


async def test_a_restored_poll_has_its_votes_and_gets_its_result(house: House) -> None:
    at: Any = await ask(house, duration=1)
    await vote(house, ANN, at, 2)
    house.clock.seconds += HOUR_S - 10
    await house.call("delete_message", CAT, **at)
    house.clock.seconds += 10
    await end_due_polls(house.owner)
    await undo(house)
    house.clock.seconds += 24 * HOUR_S
    await end_due_polls(house.owner)
    assert [each["victor_answer_text"] for each in await results(house)] == ["Coffee"]


async def test_a_poll_in_a_thread_ends_while_the_thread_is_archived(house: House) -> None:
    made = await house.call("create_thread", BOB, {"name": "t", "type": 11}, channel_id=TEXT)
    there: Any = {"channel_id": int(made["id"])}
    poll = await house.call("create_message", BOB, {"poll": question(duration=1)}, **there)
    at = there | {"message_id": int(poll["id"])}
    await vote(house, CAT, at, 1)
    await house.call("update_channel", BOB, {"archived": True}, **there)
    house.told()
    await house.refused(THREAD_ARCHIVED, "create_poll_vote", ANN, {"answer_ids": [1]}, **at)
    house.clock.seconds += HOUR_S
    await end_due_polls(house.owner)
    assert [each["type"] for each in await house.call("list_messages", BOB, **there)] == [46, 0]


async def test_an_open_poll_keeps_a_quiet_thread_active(house: House) -> None:
    made = await house.call("create_thread", BOB, {"name": "t", "type": 11}, channel_id=TEXT)
    there: Any = {"channel_id": int(made["id"])}
    poll = await house.call("create_message", BOB, {"poll": question(duration=168)}, **there)
    house.clock.seconds += 96 * HOUR_S
    await archive_idle(house.owner)
    await vote(house, CAT, there | {"message_id": int(poll["id"])}, 1)
    for is_archived in False, True:  # The result counts as the thread's last message.
        house.clock.seconds += 73 * HOUR_S
        await end_due_polls(house.owner)
        await archive_idle(house.owner)
        thread = await house.call("get_channel", BOB, **there)
        assert thread["thread_metadata"]["archived"] is is_archived


async def test_an_interrupted_end_gives_one_result(house: House) -> None:
    world, at = house.owner, await ask(house)
    message = readable(world.log.get(TEXT, at["message_id"]))
    assert message is not None
    assert message.poll is not None
    counted = replace(message.poll, counts=(0, 0, 0), result_id=world.make_id())
    record = encode(replace(message, poll=counted))
    await world.post(await world.home(GUILD), Entry(Kind.UPDATE, TEXT, message.id, record))
    for _ in range(2):  # A crash before the result message, and one after it.
        await world.write([OpenPoll(message_id=message.id, channel_id=TEXT, ends_at_ms=0)])
        await end_due_polls(world)
        assert len(await results(house)) == 1


async def test_events_and_search_know_a_poll(house: House) -> None:
    await add_bots(house)
    at: Any = await ask(house)
    await vote(house, CAT, at, 1)
    house.told()
    await house.call("update_message", BOB, {"flags": 4}, **at)
    ((_, _, update),) = await Play(house).events()
    assert "results" not in update["poll"]  # Zero votes would be wrong.
    assert "poll" not in await house.call("get_message", BOT, **at)
    house.principals[BOT] = Principal(kind="bot", user_id=BOT, content=True)
    assert await counts(house, BOT, at) == [(1, 1, False)]
    message = readable(house.owner.log.get(TEXT, at["message_id"]))
    assert message is not None
    found = document(message, GUILD, "user", pinned=False, replied_to=None)
    assert "hpoll" in repr(found)
    assert "coffee" in repr(found)


async def test_webhooks_and_interactions_post_polls(house: House) -> None:
    await add_bots(house)
    play, poll = Play(house), {"poll": question(duration=1)}
    hook = await house.call("create_webhook", ANN, {"name": "hook"}, channel_id=TEXT)
    token: Any = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    await house.call("execute_webhook", NOBODY, poll, **token)
    got = await play.run()
    with pytest.raises(Refused) as refused:
        await play.say(got, flags=64, **poll)
    assert "poll" in refused.value.more["errors"]["data"]
    assert "poll" in await play.say(got, **poll)
    for name in ("update_original_webhook_message", "execute_webhook"):
        got = await play.run()
        await play.answer(got, 5)
        assert "poll" in await play.hook(name, got, poll)
    with pytest.raises(Refused) as refused:
        await play.hook("update_original_webhook_message", got, poll)
    assert refused.value.error is POLL_STAYS
    house.clock.seconds += HOUR_S
    await end_due_polls(house.owner)
    authors = [each["author"]["username"] for each in await play.history() if each["type"] == 46]
    assert authors == ["hook", "robot", "robot", "robot"]
