"""A rejected call changes nothing.

`AppHarness.expect_error` compares the state before and after it.
"""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.errors import ACCOUNT_DISABLED, INVALID_FORM, SLOWMODE, STORAGE_FULL, ApiError
from hearth.core.operations import OPERATIONS
from hearth.core.users.auth.models import DISABLED, SUSPENDED, Account
from hearth.runtime.scopes import ChannelScope
from tests.support.actions import accounts, oauth
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.attachments import announce_upload, put_upload
from tests.support.actions.threads import edit_thread, send_message, start_thread
from tests.support.memory_log import MemoryLog

POLL = {"question": {"text": "Tea?"}, "answers": [{"poll_media": {"text": "Yes"}}]}


def fill_disk(app: AppHarness, *, full: bool = True) -> None:
    assert isinstance(app.leader.log, MemoryLog)
    app.leader.log.full = full


async def create_channel(app: AppHarness, kind: int, **more: Any) -> int:
    body = {"name": "new", "type": kind, **more}
    return int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])


async def test_with_a_full_disk_each_channel_operation_succeeds_or_changes_nothing(
    app: AppHarness,
) -> None:
    news, stage, forum = [await create_channel(app, kind) for kind in (5, 13, 15)]
    thread = await start_thread(app)
    await edit_thread(app, BOB, thread, archived=True)
    dm = await app.call("create_dm", ANN, {"recipient_id": BOB})
    group = await app.call("create_dm", ANN, {"recipients": [BOB, CAT]})
    poll = await app.call("create_message", ANN, {"poll": POLL}, channel_id=TEXT)
    await app.call("follow_channel", ANN, {"webhook_channel_id": TEXT}, channel_id=news)
    messages = {TEXT: int(poll["id"]), news: await send_message(app, ANN, news)}
    fill_disk(app)
    changes = [
        operation.name
        for operation in sorted(OPERATIONS.values(), key=lambda item: item.method == "DELETE")
        if operation.method not in ("", "GET")
        and "{channel_id}" in operation.path
        and issubclass(operation.scope, ChannelScope)
        and operation.name != "delete_channel"
    ]
    refused = set[str]()
    for channel_id in (news, TEXT, stage, forum, thread, int(dm["id"]), int(group["id"])):
        at = {"channel_id": channel_id, "message_id": messages.get(channel_id, 1), "user_id": BOB}
        at |= {"emoji_name": "👍", "overwrite_id": MODS, "webhook_id": 1, "version_id": 1}
        at |= {"knock": "a"}
        body = {"name": "x", "content": "x", "topic": "x", "channel_id": channel_id}
        body |= {"message": {"content": "x"}} if channel_id == forum else {}
        before = await app.state()
        for name in ("create_stage_instance", *changes, "delete_channel"):
            app.take_events()
            try:
                await app.call(name, ANN, body, **at)
            except ApiError as refusal:
                assert app.take_events() == [], name
                if refusal.error is STORAGE_FULL:
                    assert await app.state() == before, name
                    refused.add(name)
            else:
                before = await app.state()
    assert refused >= {"create_thread", "create_thread_from_message", "poll_expire"}
    assert refused.isdisjoint({"delete_channel", "create_stage_instance", "update_channel"})


async def test_a_post_is_rolled_back_if_the_disk_fills_up_midway(app: AppHarness) -> None:
    forum = await create_channel(app, 15, rate_limit_per_user=60)
    body, before = {"name": "help", "message": {"content": "text"}}, await app.state()
    app.leader.receivers.append(lambda aggregate, views, commit: fill_disk(app))
    with pytest.raises(ApiError, match=str(STORAGE_FULL.code)):
        await app.call("create_thread", BOB, body, channel_id=forum)
    assert await app.state() == before
    app.leader.receivers.pop()
    fill_disk(app, full=False)
    await app.call("create_thread", BOB, body, channel_id=forum)
    assert len((await app.snapshot()).threads) == 1


async def test_an_upload_and_the_slow_mode_turn_survive_rejections(app: AppHarness) -> None:
    async def content() -> AsyncIterator[bytes]:
        yield b"hello"

    await edit_thread(app, ANN, TEXT, rate_limit_per_user=60)
    at = {"channel_id": TEXT, "message_id": await send_message(app, BOB, TEXT)}
    name = await announce_upload(app)
    await put_upload(app.entry, name, content())
    body = {"attachments": [{"id": 0, "uploaded_filename": name}]}
    app.take_events()
    await app.expect_error(SLOWMODE, "create_message", BOB, body, **at)
    app.clock.seconds += 60
    fill_disk(app)
    await app.expect_error(STORAGE_FULL, "create_message", BOB, body, **at)
    await app.expect_error(STORAGE_FULL, "update_message", BOB, body, **at)
    fill_disk(app, full=False)
    assert len((await app.call("create_message", BOB, body, **at))["attachments"]) == 1


async def test_a_rejected_profile_change_uses_up_no_name_change(app: AppHarness) -> None:
    token = await accounts.register(app, "dan")
    body = {"username": "daniel", "password": accounts.PASSWORD}
    for _ in range(3):
        broken = {**body, "avatar": "data:image/png;base64,AAAA"}
        await accounts.expect_error(app, INVALID_FORM, token, "update_my_user", broken)
    assert (await accounts.call_with_token(app, token, "update_my_user", body))[
        "username"
    ] == "daniel"


async def test_a_password_reset_of_a_disabled_account_is_all_or_nothing(app: AppHarness) -> None:
    body = {
        "token": await accounts.create_link_code(app.leader, "reset", BOB),
        "password": "a new one",
    }
    await app.leader.save([Account(user_id=BOB, disabled=SUSPENDED)])
    await accounts.expect_error(app, ACCOUNT_DISABLED, None, "reset_password", body)
    await app.leader.save([Account(user_id=BOB, disabled=DISABLED)])
    assert (await accounts.call_with_token(app, None, "reset_password", body))["token"]


async def test_a_rejected_grant_stores_no_token_and_keeps_its_code(app: AppHarness) -> None:
    await oauth.create_application(app, bot_require_code_grant=True)
    await oauth.let_mods_manage(app)
    answer = await oauth.authorize(
        app, CAT, oauth.authorize_params("bot", response_type="code"), guild_id=GUILD
    )
    await app.call("update_guild_role", ANN, {"permissions": 0}, guild_id=GUILD, role_id=MODS)
    form = oauth.token_form("authorization_code", code=answer["code"])
    with pytest.raises(ApiError):
        await app.call("create_oauth2_token", oauth.NO_TOKEN, form)
    assert await app.leader.metadata.list_access_tokens(CAT, oauth.APP) == []
    await oauth.let_mods_manage(app)
    assert (await app.call("create_oauth2_token", oauth.NO_TOKEN, form))["guild"]["id"] == str(
        GUILD
    )
