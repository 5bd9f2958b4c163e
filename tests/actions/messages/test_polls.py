"""Polls from their question to their result."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.polls import votes
from hearth.actions.messages.polls.votes import end_due_polls
from hearth.actions.messages.render import try_decode_message
from hearth.actions.threads.auto_archive import archive_idle
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    NOT_A_POLL,
    NOT_THE_AUTHOR,
    POLL_EXPIRED,
    POLL_STAYS,
    THREAD_ARCHIVED,
    USERS_ONLY,
    ApiError,
)
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.messages.record import encode_record
from hearth.core.messages.search.index import build_document
from hearth.core.operations import Principal
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.serialization import timestamp
from tests.conformance.facts import response_errors, schema_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.commands import BOT, add_bots
from tests.support.actions.interactions import NOBODY, InteractionEnv
from tests.support.actions.messages import question
from tests.support.actions.undo import undo

HOUR_S = 3600


async def ask(app: AppHarness, who: int = BOB, **more: Any) -> dict[str, int]:
    """Post a poll, and return its place."""
    created = await app.call("create_message", who, {"poll": question(**more)}, channel_id=TEXT)
    assert response_errors("create_message", created) == []
    app.take_events()
    return {"channel_id": TEXT, "message_id": int(created["id"])}


async def vote(app: AppHarness, who: int, at: Any, *answers: int) -> None:
    await app.call("create_poll_vote", who, {"answer_ids": answers}, **at)


async def counts(app: AppHarness, who: int, at: Any) -> list[tuple[int, int, bool]]:
    results = (await app.call("get_message", who, **at))["poll"]["results"]
    return [(count["id"], count["count"], count["me_voted"]) for count in results["answer_counts"]]


async def results(app: AppHarness) -> list[dict[str, str]]:
    """Return the fields of each result message."""
    messages = await app.call("list_messages", BOB, channel_id=TEXT)
    assert response_errors("list_messages", messages) == []
    found = [message["embeds"][0] for message in messages if message["type"] == 46]
    return [{field["name"]: field["value"] for field in item["fields"]} for item in found]


async def test_users_vote_change_their_vote_and_take_it_back(app: AppHarness) -> None:
    at: Any = await ask(app)
    await vote(app, BOB, at, 1)
    await vote(app, CAT, at, 1)
    await vote(app, CAT, at, 1)
    assert app.take_events() == ["MESSAGE_POLL_VOTE_ADD"] * 2
    voters = await app.call("get_answer_voters", ANN, answer_id=1, **at)
    assert [user["username"] for user in voters["users"]] == ["bob", "cat"]
    rest = await app.call("get_answer_voters", ANN, query={"after": str(BOB)}, answer_id=1, **at)
    assert rest["users"] == voters["users"][1:]
    await vote(app, CAT, at, 3)
    place = {"user_id": str(CAT), "guild_id": str(GUILD)} | {k: str(v) for k, v in at.items()}
    assert await InteractionEnv(app).events() == [
        ("MESSAGE_POLL_VOTE_ADD", 0, place | {"answer_id": 3}),
        ("MESSAGE_POLL_VOTE_REMOVE", 0, place | {"answer_id": 1}),
    ]
    assert await counts(app, CAT, at) == [(1, 1, False), (3, 1, True)]
    await vote(app, BOB, at)
    await app.call("delete_all_message_reactions", ANN, **at)
    assert await counts(app, BOB, at) == [(3, 1, False)]
    assert "reactions" not in await app.call("get_message", BOB, **at)


async def test_a_changed_vote_is_one_transaction(app: AppHarness) -> None:
    at, written = await ask(app), []
    await vote(app, CAT, at, 1)
    app.leader.before_batch_hooks.append(written.extend)
    await vote(app, CAT, at, 2)
    assert [entry.has_next for entry, _ in written] == [True, False]


async def test_simultaneous_votes_leave_one_answer(app: AppHarness) -> None:
    at = await ask(app)
    await asyncio.gather(*(vote(app, CAT, at, id) for id in (1, 2, 3)))
    assert len(await counts(app, CAT, at)) == 1
    several = await ask(app, allow_multiselect=True)
    await vote(app, CAT, several, 3, 1, 3)
    assert await counts(app, CAT, several) == [(1, 1, True), (3, 1, True)]


async def test_wrong_votes_are_rejected(app: AppHarness) -> None:
    await add_bots(app)
    at: Any = await ask(app)
    for chosen in ([4], [0], [1, 2]):
        await app.expect_error(INVALID_FORM, "create_poll_vote", CAT, {"answer_ids": chosen}, **at)
    one = {"answer_ids": [1]}
    await app.expect_error(USERS_ONLY, "create_poll_vote", BOT, one, **at)
    until = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}
    await app.call("update_guild_member", ANN, until, guild_id=GUILD, user_id=CAT)
    plain = await app.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "create_poll_vote", CAT, one, **at)
    await app.expect_error(POLL_STAYS, "update_message", BOB, {"content": "x"}, **at)
    at["message_id"] = int(plain["id"])
    await app.expect_error(NOT_A_POLL, "create_poll_vote", BOB, one, **at)
    await app.expect_error(NOT_A_POLL, "poll_expire", ANN, **at)


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_wrong_polls_are_rejected_with_their_path(app: AppHarness) -> None:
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
        app.clock.seconds += 5
        body = {"poll": poll}
        error = await app.expect_error(INVALID_FORM, "create_message", BOB, body, channel_id=TEXT)
        errors = error.extra["errors"]["poll"]
        for key in path.split("."):
            errors = errors[key]
        assert "_errors" in errors
    without = {"permissions": str(DEFAULT_PERMISSIONS & ~P.SEND_POLLS)}
    await app.call("update_guild_role", ANN, without, guild_id=GUILD, role_id=GUILD)
    app.take_events()
    body = {"poll": question()}
    await app.expect_error(MISSING_PERMISSIONS, "create_message", BOB, body, channel_id=TEXT)


async def test_the_author_ends_a_poll(app: AppHarness) -> None:
    answers = [{"poll_media": {"text": "Tea", "emoji": {"name": "🍵"}}}, *question()["answers"][1:]]
    at: Any = await ask(app, answers=answers)
    for who, answer in ((ANN, 1), (BOB, 1), (CAT, 2)):
        await vote(app, who, at, answer)
    app.take_events()
    await app.expect_error(NOT_THE_AUTHOR, "poll_expire", ANN, **at)
    ended = (await app.call("poll_expire", BOB, **at))["poll"]
    assert ended["results"]["is_finalized"]
    assert ended["expiry"] == timestamp(app.leader.wall_ms())
    (first, _, update), (second, _, result) = await InteractionEnv(app).events()
    assert (first, second) == ("MESSAGE_UPDATE", "MESSAGE_CREATE")
    assert (
        schema_errors("MessageResponse", update, "")
        == schema_errors("MessageResponse", result, "")
        == []
    )
    assert [count["count"] for count in update["poll"]["results"]["answer_counts"]] == [2, 1]
    assert result["message_reference"]["message_id"] == str(at["message_id"])
    assert await results(app) == [
        {
            "poll_question_text": "Drink?",
            "victor_answer_votes": "2",
            "total_votes": "3",
            "victor_answer_id": "1",
            "victor_answer_text": "Tea",
            "victor_answer_emoji_name": "🍵",
        }
    ]
    assert await counts(app, BOB, at) == [(1, 2, True), (2, 1, False)]
    await app.expect_error(POLL_EXPIRED, "create_poll_vote", CAT, {"answer_ids": []}, **at)
    await app.expect_error(POLL_EXPIRED, "poll_expire", BOB, **at)
    assert await app.leader.metadata.open_polls(9) == []


async def test_a_vote_beside_the_end_is_counted_or_rejected(app: AppHarness) -> None:
    for turns in range(6):
        app.clock.seconds += 5
        at: Any = await ask(app)
        ending = asyncio.ensure_future(app.call("poll_expire", BOB, **at))
        for _ in range(turns):
            await asyncio.sleep(0)
        (outcome,) = await asyncio.gather(vote(app, CAT, at, 1), return_exceptions=True)
        await ending
        refused = isinstance(outcome, ApiError)
        assert await counts(app, CAT, at) == ([] if refused else [(1, 1, True)])


async def test_polls_end_at_their_time(app: AppHarness) -> None:
    tie, deleted, _ = [await ask(app, duration=hours) for hours in (1, 1, 2)]
    await vote(app, ANN, tie, 1)
    await vote(app, CAT, tie, 2)
    await app.call("delete_message", BOB, **deleted)
    app.clock.seconds += HOUR_S - 2
    assert await end_due_polls(app.leader) == 2
    app.clock.seconds += 2
    app.take_events()
    await app.expect_error(POLL_EXPIRED, "create_poll_vote", BOB, {"answer_ids": [1]}, **tie)
    await app.run_job(end_due_polls)
    expected = {"poll_question_text": "Drink?", "victor_answer_votes": "1", "total_votes": "2"}
    assert await results(app) == [expected]
    assert len(await app.leader.metadata.open_polls(9)) == 1
    # The author was away, and has not read the result.
    await app.run_job(unread.step)
    (state,) = await app.leader.metadata.read_states(BOB)
    assert state.last_message_id < (app.log.last_id(TEXT) or 0)


async def test_a_restored_poll_has_its_votes_and_gets_its_result(app: AppHarness) -> None:
    at: Any = await ask(app, duration=1)
    await vote(app, ANN, at, 2)
    app.clock.seconds += HOUR_S - 10
    await app.call("delete_message", CAT, **at)
    app.clock.seconds += 10
    await app.run_job(end_due_polls)
    await undo(app)
    app.clock.seconds += 24 * HOUR_S
    await app.run_job(end_due_polls)
    assert [item["victor_answer_text"] for item in await results(app)] == ["Coffee"]


async def test_a_poll_in_a_thread_ends_while_the_thread_is_archived(app: AppHarness) -> None:
    created = await app.call("create_thread", BOB, {"name": "t", "type": 11}, channel_id=TEXT)
    there: Any = {"channel_id": int(created["id"])}
    poll = await app.call("create_message", BOB, {"poll": question(duration=1)}, **there)
    at = there | {"message_id": int(poll["id"])}
    await vote(app, CAT, at, 1)
    await app.call("update_channel", BOB, {"archived": True}, **there)
    app.take_events()
    await app.expect_error(THREAD_ARCHIVED, "create_poll_vote", ANN, {"answer_ids": [1]}, **at)
    app.clock.seconds += HOUR_S
    await app.run_job(end_due_polls)
    assert [item["type"] for item in await app.call("list_messages", BOB, **there)] == [46, 0]


@pytest.mark.low_thresholds
async def test_an_open_poll_keeps_a_quiet_thread_active(app: AppHarness) -> None:
    created = await app.call("create_thread", BOB, {"name": "t", "type": 11}, channel_id=TEXT)
    there: Any = {"channel_id": int(created["id"])}
    poll = await app.call("create_message", BOB, {"poll": question(duration=168)}, **there)
    app.clock.seconds += 96 * HOUR_S
    await archive_idle(app.leader)
    await vote(app, CAT, there | {"message_id": int(poll["id"])}, 1)
    for is_archived in False, True:  # The result counts as the thread's last message.
        app.clock.seconds += 73 * HOUR_S
        await app.run_job(end_due_polls)
        await archive_idle(app.leader)
        thread = await app.call("get_channel", BOB, **there)
        assert thread["thread_metadata"]["archived"] is is_archived


async def test_an_interrupted_end_gives_one_result(app: AppHarness) -> None:
    runtime, at = app.leader, await ask(app)
    message = try_decode_message(app.log.get(TEXT, at["message_id"]))
    assert message is not None
    assert message.poll is not None
    counted = replace(message.poll, counts=(0, 0, 0), result_id=runtime.make_id())
    record = encode_record(replace(message, poll=counted))
    await runtime.append(
        await runtime.load_aggregate(GUILD), LogEntry(EntryKind.UPDATE, TEXT, message.id, record)
    )
    for _ in range(2):  # A crash before the result message, and one after it.
        await runtime.write([OpenPoll(message_id=message.id, channel_id=TEXT, ends_at_ms=0)])
        await end_due_polls(runtime)
        assert len(await results(app)) == 1


async def test_events_and_search_know_a_poll(app: AppHarness) -> None:
    await add_bots(app)
    at: Any = await ask(app)
    await vote(app, CAT, at, 1)
    app.take_events()
    await app.call("update_message", BOB, {"flags": 4}, **at)
    ((_, _, update),) = await InteractionEnv(app).events()
    assert "results" not in update["poll"]  # Zero votes would be wrong.
    assert "poll" not in await app.call("get_message", BOT, **at)
    app.principals[BOT] = Principal(kind="bot", user_id=BOT, content=True)
    assert await counts(app, BOT, at) == [(1, 1, False)]
    message = try_decode_message(app.log.get(TEXT, at["message_id"]))
    assert message is not None
    found = build_document(message, GUILD, "user", pinned=False, replied_to=None)
    assert "hpoll" in repr(found)
    assert "coffee" in repr(found)


async def test_webhooks_and_interactions_post_polls(app: AppHarness) -> None:
    await add_bots(app)
    play, poll = InteractionEnv(app), {"poll": question(duration=1)}
    hook = await app.call("create_webhook", ANN, {"name": "hook"}, channel_id=TEXT)
    token: Any = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    await app.call("execute_webhook", NOBODY, poll, **token)
    got = await play.run()
    with pytest.raises(ApiError) as refused:
        await play.say(got, flags=64, **poll)
    assert "poll" in refused.value.extra["errors"]["data"]
    assert "poll" in await play.say(got, **poll)
    for name in ("update_original_webhook_message", "execute_webhook"):
        got = await play.run()
        await play.answer(got, 5)
        assert "poll" in await play.hook(name, got, poll)
    with pytest.raises(ApiError) as refused:
        await play.hook("update_original_webhook_message", got, poll)
    assert refused.value.error is POLL_STAYS
    app.clock.seconds += HOUR_S
    await app.run_job(end_due_polls)
    authors = [
        message["author"]["username"] for message in await play.history() if message["type"] == 46
    ]
    assert authors == ["hook", "robot", "robot", "robot"]


async def test_multiple_choice_counts_people(app: AppHarness) -> None:
    at: Any = await ask(app, allow_multiselect=True)

    async def voter_count() -> int:
        return (await app.call("get_message", BOB, **at))["poll"]["results"]["voter_count"]

    steps = [(CAT, [1, 2], 1), (CAT, [3], 1), (BOB, [1, 2], 2), (BOB, [], 1), (ANN, [2, 3], 2)]
    followed = await voter_count()
    for who, chosen, expected in steps:
        app.take_events()
        await vote(app, who, at, *chosen)
        for name, _, data in await InteractionEnv(app).events():
            if data.get("changes_voter_count"):
                followed += 1 if name.endswith("ADD") else -1
        assert followed == await voter_count() == expected
    await app.call("poll_expire", BOB, **at)
    (result,) = await results(app)
    assert (result["total_votes"], result["total_voters"], await voter_count()) == ("3", "2", 2)


async def ask_in(app: AppHarness, channel_id: int | str) -> dict[str, int]:
    created = await app.call(
        "create_message", ANN, {"poll": question()}, channel_id=int(channel_id)
    )
    return {"channel_id": int(channel_id), "message_id": int(created["id"])}


async def non_voters(app: AppHarness, at: Any) -> list[int] | None:
    users = (await app.call("list_poll_non_voters", ANN, **at))["users"]
    return users and [int(user["id"]) for user in users]


async def test_non_voters_are_people_without_a_vote(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(votes, "BATCH_SIZE", 1)
    await add_bots(app)
    at: Any = await ask(app)
    assert await non_voters(app, at) == [ANN, BOB, CAT]
    for who in (ANN, CAT):
        await vote(app, who, at, 3)
    assert await non_voters(app, at) == [BOB]
    app.take_events()
    await app.expect_error(USERS_ONLY, "list_poll_non_voters", BOT, **at)
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await non_voters(app, at) == []


async def test_non_voters_are_only_those_who_can_see_the_poll(app: AppHarness) -> None:
    hidden = await ask_in(app, HIDDEN)
    assert await non_voters(app, hidden) == [ANN, CAT]
    public = await app.call("create_thread", ANN, {"name": "a", "type": 11}, channel_id=HIDDEN)
    in_public = await ask_in(app, public["id"])
    assert await non_voters(app, in_public) == [ANN, CAT]
    for user_id, bits in (
        (BOB, {"allow": P.VIEW_CHANNEL}),
        (CAT, {"deny": P.READ_MESSAGE_HISTORY}),
    ):
        body = {"type": 1} | {name: str(int(value)) for name, value in bits.items()}
        place = {"channel_id": HIDDEN, "overwrite_id": user_id}
        await app.call("set_channel_permission_overwrite", ANN, body, **place)
    assert await non_voters(app, hidden) == await non_voters(app, in_public) == [ANN, BOB]
    with pytest.raises(ApiError):
        await app.call("list_poll_non_voters", CAT, **hidden)
    private = await app.call("create_thread", BOB, {"name": "b", "type": 12}, channel_id=TEXT)
    own = await app.call("create_message", BOB, {"poll": question()}, channel_id=int(private["id"]))
    looked_into = {"channel_id": int(private["id"]), "message_id": int(own["id"])}
    assert await non_voters(app, looked_into) == [BOB]
    await app.call("add_thread_member", BOB, channel_id=int(private["id"]), user_id=ANN)
    in_private = await ask_in(app, private["id"])
    assert await non_voters(app, in_private) == [ANN, BOB]
    with pytest.raises(ApiError):
        await app.call("list_poll_non_voters", CAT, **in_private)
    dm = await app.call("create_dm", ANN, {"recipient_id": str(CAT)})
    assert await non_voters(app, await ask_in(app, dm["id"])) == [ANN, CAT]


@pytest.mark.parametrize(("limit", "expected"), [(3, [ANN, BOB, CAT]), (2, None)])
async def test_a_large_audience_is_not_listed(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, limit: int, expected: list[int] | None
) -> None:
    monkeypatch.setattr(votes, "MAX_POLL_AUDIENCE", limit)
    assert await non_voters(app, await ask(app)) == expected


async def test_in_a_voice_channel_non_voters_need_connect(app: AppHarness) -> None:
    overwrite = {"id": BOB, "type": 1, "deny": P.CONNECT}
    body = {"name": "a", "type": 2, "permission_overwrites": [overwrite]}
    room = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
    at: Any = await ask_in(app, room["id"])
    assert await non_voters(app, at) == [ANN, CAT]
    with pytest.raises(ApiError):
        await app.call("list_poll_non_voters", BOB, **at)


async def test_guests_are_not_listed_as_non_voters(app: AppHarness) -> None:
    room = await app.call("create_guild_channel", ANN, {"name": "a", "type": 2}, guild_id=GUILD)
    at = await ask_in(app, room["id"])
    await app.add_guest(int(room["id"]), host_id=ANN)
    assert await non_voters(app, at) == [ANN, BOB, CAT]
