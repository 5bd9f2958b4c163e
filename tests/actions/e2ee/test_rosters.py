"""Rosters, the start of encryption, and requests for it."""

import asyncio
from typing import Any

import pytest

from hearth.actions.messages import create
from hearth.actions.messages.e2ee import checks, rosters
from hearth.actions.operator.account_deletion import finish_deletions
from hearth.core import errors
from hearth.core.e2ee.signed import signed_hash
from hearth.core.errors import ENCRYPTED_ONLY, INVALID_FORM, KEYS_CHANGED, ApiError
from hearth.core.rate_limits import Rate
from hearth.core.voice.encryption import encryption_mode
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, TEXT, AppHarness
from tests.support.actions.conversations import Conversation, dm, group, plain, sign_roster
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.e2ee import Keys

__all__ = ["dm", "group", "plain"]


async def test_the_first_roster_encrypts_a_dm_for_both(plain: Conversation) -> None:
    before = await plain.call("list_rosters", BOB)
    assert (before["rosters"], before["last_message_id"]) == ([], None)
    assert {each["user"]: each["card"]["key"] for each in before["members"]} == {
        keys.user: keys.card.key for keys in plain.keys.values()
    }
    plain.app.take_events()
    roster = await plain.post_roster()
    events = ["CHANNEL_CREATE", "CHANNEL_UPDATE", "CHANNEL_UPDATE", "MESSAGE_CREATE"]
    assert plain.app.take_events() == events
    assert (await plain.app.call("list_private_channels", BOB))[0]["roster"] == plain.latest
    await plain.call("create_roster", ANN, {"roster": roster})  # A retry.
    second = await plain.post_roster(BOB, added=[str(ANN)])
    assert (await plain.call("list_rosters"))["rosters"] == [roster, second]
    assert (await plain.call("get_channel"))["roster"] == signed_hash(second)
    [notice] = await plain.call("list_messages")
    assert (notice["type"], notice["encryption"]) == (0, "started")
    snapshot = (await plain.app.leader.load_aggregate(plain.id)).snapshot
    assert snapshot
    assert encryption_mode(snapshot.channels[plain.id]) == "required"


async def test_rosters_are_only_for_the_people_in_a_dm(dm: Conversation) -> None:
    await dm.publish(CAT)
    await dm.refused(errors.UNKNOWN_CHANNEL, "list_rosters", CAT)
    await dm.refused(errors.UNKNOWN_CHANNEL, "create_roster", CAT, {"roster": dm.roster(CAT)})
    await dm.app.expect_error(errors.WRONG_CHANNEL_TYPE, "list_rosters", ANN, channel_id=TEXT)


async def test_a_roster_must_be_the_callers_for_this_channel(dm: Conversation) -> None:
    members = [*dm.keys.values()]
    for roster in (
        dm.roster(BOB),
        dm.roster().replace('"0"', '"1"'),
        sign_roster(dm.keys[ANN], TEXT, members, previous=dm.latest),
        dm.roster(added=[str(CAT)]),
        dm.roster(start="-1"),
        dm.roster(at=[[]] * 100),
        dm.sign(ANN, "hi"),
    ):
        await dm.refused(INVALID_FORM, "create_roster", ANN, {"roster": roster})


async def test_a_roster_must_follow_the_latest_with_the_current_cards(dm: Conversation) -> None:
    await dm.publish(CAT)
    retired, outdated = dm.keys[ANN], dm.roster(BOB)
    await dm.publish(ANN)
    members = [dm.keys[ANN], dm.keys[BOB]]
    await dm.refused(KEYS_CHANGED, "create_roster", BOB, {"roster": outdated})
    for roster in (
        dm.roster(previous=None),
        dm.roster(user_ids=[ANN]),
        dm.roster(user_ids=[ANN, BOB, BOB]),
        dm.roster(user_ids=[ANN, BOB, CAT]),
        sign_roster(retired, dm.id, members, previous=dm.latest),
    ):
        await dm.refused(KEYS_CHANGED, "create_roster", ANN, {"roster": roster})
    await dm.post_roster()


async def test_the_start_covers_exactly_the_plain_messages(plain: Conversation) -> None:
    last = int((await plain.call("create_message", BOB, {"content": "old"}))["id"])
    for start in (last - 1, last + 1):
        body = {"roster": plain.roster(start=str(start))}
        await plain.refused(KEYS_CHANGED, "create_roster", ANN, body)
    await plain.call("request_encryption")
    await plain.post_roster(start=str(last))


async def test_a_plain_message_in_progress_cannot_follow_the_start(
    plain: Conversation, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def start_meanwhile(scope: object) -> None:
        await plain.post_roster()

    monkeypatch.setattr(create, "open_dm_for_all", start_meanwhile)
    with pytest.raises(ApiError) as caught:
        await plain.call("create_message", BOB, {"content": "late"})
    assert caught.value.error is KEYS_CHANGED
    assert await plain.messages() == []


async def test_plain_text_is_refused_while_the_first_roster_is_stored(
    plain: Conversation, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = await plain.call("create_message", BOB, {"content": "old"})

    async def write_meanwhile(scope: object) -> None:
        await plain.refused(KEYS_CHANGED, "create_message", BOB, {"content": "late"})
        edit = {"content": "late"}
        await plain.refused(KEYS_CHANGED, "update_message", BOB, edit, message_id=int(old["id"]))

    monkeypatch.setattr(rosters, "_open_for_all", write_meanwhile)
    await plain.post_roster(start=old["id"])
    assert [each["content"] for each in await plain.messages()] == ["old"]


async def test_the_start_waits_for_a_queued_plain_message(
    plain: Conversation, monkeypatch: pytest.MonkeyPatch
) -> None:
    log: Any = plain.app.leader_of(plain.id).log
    commit, is_queued = log._commit, asyncio.Event()
    monkeypatch.setattr(log, "_commit", is_queued.set)
    sending = asyncio.create_task(plain.call("create_message", BOB, {"content": "slow"}))
    await is_queued.wait()
    starting = asyncio.create_task(plain.post_roster())
    await asyncio.wait([starting], timeout=0.1)
    monkeypatch.setattr(log, "_commit", commit)
    commit()
    await sending
    with pytest.raises(ApiError) as caught:
        await starting
    assert caught.value.error is KEYS_CHANGED


async def test_the_switch_stops_only_new_conversations(plain: Conversation) -> None:
    settings = plain.app.leader.settings
    settings.encrypted_dms = False
    await plain.refused(errors.CANNOT_ENCRYPT, "request_encryption")
    await plain.refused(errors.CANNOT_ENCRYPT, "create_roster", ANN, {"roster": plain.roster()})
    settings.encrypted_dms = True
    await plain.post_roster()
    settings.encrypted_dms = False
    await plain.post_roster(BOB)
    await plain.send()


async def test_bots_have_no_part_in_encryption(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, 0)
    with_bot = await Conversation.open(app, APP)
    await with_bot.refused(errors.CANNOT_ENCRYPT, "request_encryption")
    app.bots.add(APP)
    await with_bot.refused(errors.USERS_ONLY, "list_rosters", APP)


async def test_a_request_is_shown_once_and_cannot_be_repeated_at_will(app: AppHarness) -> None:
    conversation = await Conversation.open(app, BOB)
    for _ in range(rosters.REQUEST_RATE.limit):
        request = await conversation.call("request_encryption")
        assert (request["type"], request["encryption"]) == (0, "requested")
        assert (await conversation.call("request_encryption"))["id"] == request["id"]
        assert len(await app.call("list_private_channels", BOB)) == 1
        await conversation.call("delete_message", message_id=int(request["id"]))
    await conversation.refused(errors.RATE_LIMITED, "request_encryption")


async def test_a_block_stops_requests_and_rosters(plain: Conversation) -> None:
    await plain.app.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    await plain.refused(errors.CANNOT_MESSAGE_USER, "request_encryption")
    body = {"roster": plain.roster()}
    await plain.refused(errors.CANNOT_MESSAGE_USER, "create_roster", ANN, body)


async def test_a_member_joins_together_with_a_roster(group: Conversation) -> None:
    await group.call("delete_group_dm_user", CAT, user_id=CAT)
    await group.refused(KEYS_CHANGED, "create_message", ANN, group.seal())
    await group.post_roster(user_ids=[ANN, BOB])
    for error, roster in (
        (KEYS_CHANGED, None),
        (KEYS_CHANGED, group.roster(added=[str(CAT)], previous=None)),
        (INVALID_FORM, group.roster()),
        (INVALID_FORM, group.roster(added=[str(BOB), str(CAT)])),
    ):
        await group.refused(error, "add_group_dm_user", ANN, {"roster": roster}, user_id=CAT)
    roster = group.roster(added=[str(CAT)])
    await group.call("add_group_dm_user", ANN, {"roster": roster}, user_id=CAT)
    group.latest = signed_hash(roster)
    assert (await group.call("get_channel", CAT))["roster"] == group.latest
    await group.send(CAT)


async def test_only_chosen_rosters_use_up_an_allowance_and_only_the_signers(
    group: Conversation, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(checks, "ROSTER_RATE", Rate(1, per=86_400))
    await group.post_roster(ANN)
    await group.refused(errors.RATE_LIMITED, "create_roster", ANN, {"roster": group.roster()})
    await group.post_roster(BOB)
    await group.publish(BOB)
    await group.post_roster(ANN)
    await group.call("delete_group_dm_user", CAT, user_id=CAT)
    await group.post_roster(ANN, user_ids=[ANN, BOB])
    addition = {"roster": group.roster(added=[str(CAT)])}
    await group.refused(errors.RATE_LIMITED, "add_group_dm_user", ANN, addition, user_id=CAT)


async def test_only_the_newest_rosters_are_listed(
    dm: Conversation, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rosters, "MAX_LISTED_ROSTERS", 2)
    newest = [await dm.post_roster(), await dm.post_roster()]
    assert (await dm.call("list_rosters"))["rosters"] == newest


async def test_adding_a_person_never_makes_a_plain_group(plain: Conversation) -> None:
    plain.keys[CAT] = Keys(CAT)
    body = {"roster": plain.roster(user_ids=[ANN, BOB, CAT], added=[str(CAT)])}
    await plain.refused(errors.NOT_ENCRYPTED, "add_group_dm_user", ANN, body, user_id=CAT)
    await plain.post_roster()
    await plain.refused(ENCRYPTED_ONLY, "add_group_dm_user", ANN, user_id=CAT)
    await plain.refused(ENCRYPTED_ONLY, "add_group_dm_user", ANN, body, user_id=CAT)


async def test_a_group_outlives_an_account_and_takes_its_rosters_along(group: Conversation) -> None:
    await group.send(CAT)
    await operate(group.app, "delete_user", "cat", purge=True)
    await group.app.run_job(finish_deletions)
    group.user_ids.remove(CAT)
    await group.post_roster()
    assert await group.messages() == []
    for user_id in group.user_ids:
        await group.call("delete_channel", user_id)
    assert await group.app.leader.metadata.rosters(group.id, 1) == []
    group.app.leader_of(group.id).evict([group.id])  # It is gone from SQL.
