"""A refused call changes nothing. `House.refused` compares the state before and after it."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.errors import ACCOUNT_DISABLED, INVALID_FORM, SLOWMODE, STORAGE_FULL, Refused
from hearth.core.models.accounts import DISABLED, SUSPENDED, Account
from hearth.core.operations import OPERATIONS
from hearth.store.memory import MemoryLog
from hearth.world.scopes import InChannel
from tests.actions import accounts, oauth
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.actions.test_attachments import announced, put_upload
from tests.actions.threads import change, say, start

POLL = {"question": {"text": "Tea?"}, "answers": [{"poll_media": {"text": "Yes"}}]}


def fill_disk(house: House, *, full: bool = True) -> None:
    assert isinstance(house.owner.log, MemoryLog)
    house.owner.log.full = full


async def create_channel(house: House, kind: int, **more: Any) -> int:
    body = {"name": "new", "type": kind, **more}
    return int((await house.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def test_with_a_full_disk_each_channel_operation_succeeds_or_changes_nothing(
    house: House,
) -> None:
    news, stage, forum = [await create_channel(house, kind) for kind in (5, 13, 15)]
    thread = await start(house)
    await change(house, BOB, thread, archived=True)
    dm = await house.call("create_dm", ANN, {"recipient_id": BOB})
    group = await house.call("create_dm", ANN, {"recipients": [BOB, CAT]})
    poll = await house.call("create_message", ANN, {"poll": POLL}, channel_id=TEXT)
    await house.call("follow_channel", ANN, {"webhook_channel_id": TEXT}, channel_id=news)
    messages = {TEXT: int(poll["id"]), news: await say(house, ANN, news)}
    fill_disk(house)
    changes = [
        each.name
        for each in sorted(OPERATIONS.values(), key=lambda each: each.method == "DELETE")
        if each.method not in ("", "GET")
        and "{channel_id}" in each.path
        and issubclass(each.scope, InChannel)
        and each.name != "delete_channel"
    ]
    refused = set[str]()
    for channel_id in (news, TEXT, stage, forum, thread, int(dm["id"]), int(group["id"])):
        at = {"channel_id": channel_id, "message_id": messages.get(channel_id, 1), "user_id": BOB}
        at |= {"emoji_name": "👍", "overwrite_id": MODS, "webhook_id": 1}
        body = {"name": "x", "content": "x", "topic": "x", "channel_id": channel_id}
        body |= {"message": {"content": "x"}} if channel_id == forum else {}
        before = await house.state()
        for name in ("create_stage_instance", *changes, "delete_channel"):
            house.told()
            try:
                await house.call(name, ANN, body, **at)
            except Refused as refusal:
                assert house.told() == [], name
                if refusal.error is STORAGE_FULL:
                    assert await house.state() == before, name
                    refused.add(name)
            else:
                before = await house.state()
    assert refused >= {"create_thread", "create_thread_from_message", "poll_expire"}
    assert refused.isdisjoint({"delete_channel", "create_stage_instance", "update_channel"})


async def test_a_post_is_rolled_back_if_the_disk_fills_up_midway(house: House) -> None:
    forum = await create_channel(house, 15, rate_limit_per_user=60)
    body, before = {"name": "help", "message": {"content": "text"}}, await house.state()
    house.owner.receivers.append(lambda home, views, commit: fill_disk(house))
    with pytest.raises(Refused, match=str(STORAGE_FULL.code)):
        await house.call("create_thread", BOB, body, channel_id=forum)
    assert await house.state() == before
    house.owner.receivers.pop()
    fill_disk(house, full=False)
    await house.call("create_thread", BOB, body, channel_id=forum)
    assert len((await house.snapshot()).threads) == 1


async def test_an_upload_and_the_slow_mode_turn_survive_refusals(house: House) -> None:
    async def content() -> AsyncIterator[bytes]:
        yield b"hello"

    await change(house, ANN, TEXT, rate_limit_per_user=60)
    at = {"channel_id": TEXT, "message_id": await say(house, BOB, TEXT)}
    name = await announced(house)
    await put_upload(house.entry, name, content())
    body = {"attachments": [{"id": 0, "uploaded_filename": name}]}
    house.told()
    await house.refused(SLOWMODE, "create_message", BOB, body, **at)
    house.clock.seconds += 60
    fill_disk(house)
    await house.refused(STORAGE_FULL, "create_message", BOB, body, **at)
    await house.refused(STORAGE_FULL, "update_message", BOB, body, **at)
    fill_disk(house, full=False)
    assert len((await house.call("create_message", BOB, body, **at))["attachments"]) == 1


async def test_a_refused_profile_change_uses_up_no_name_change(house: House) -> None:
    token = await accounts.join(house, "dan")
    body = {"username": "daniel", "password": accounts.PASSWORD}
    for _ in range(3):
        broken = {**body, "avatar": "data:image/png;base64,AAAA"}
        await accounts.refused(house, INVALID_FORM, token, "update_my_user", broken)
    assert (await accounts.do(house, token, "update_my_user", body))["username"] == "daniel"


async def test_a_password_reset_of_a_disabled_account_is_all_or_nothing(house: House) -> None:
    body = {"token": await accounts.code_of(house.owner, "reset", BOB), "password": "a new one"}
    await house.owner.save([Account(user_id=BOB, disabled=SUSPENDED)])
    await accounts.refused(house, ACCOUNT_DISABLED, None, "reset_password", body)
    await house.owner.save([Account(user_id=BOB, disabled=DISABLED)])
    assert (await accounts.do(house, None, "reset_password", body))["token"]


async def test_a_refused_grant_stores_no_token_and_keeps_its_code(house: House) -> None:
    await oauth.application(house, bot_require_code_grant=True)
    await oauth.let_mods_manage(house)
    answer = await oauth.answer(house, CAT, oauth.link("bot", response_type="code"), guild_id=GUILD)
    await house.call("update_guild_role", ANN, {"permissions": 0}, guild_id=GUILD, role_id=MODS)
    form = oauth.form("authorization_code", code=answer["code"])
    with pytest.raises(Refused):
        await house.call("create_oauth2_token", oauth.NOBODY, form)
    assert await house.owner.directory.access_tokens(CAT, oauth.APP) == []
    await oauth.let_mods_manage(house)
    assert (await house.call("create_oauth2_token", oauth.NOBODY, form))["guild"]["id"] == str(
        GUILD
    )
