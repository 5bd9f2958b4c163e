"""Automod checks every text that members show to a community."""

from typing import Any

import pytest
from msgspec import inspect

from hearth.core.errors import MESSAGE_BLOCKED, TITLE_BLOCKED, ApiError
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import GuildScope
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import post, uploaded_file
from tests.support.actions.automod import ALERT, BLOCK, alerts, mods, rule
from tests.support.actions.emojis import IMAGE

DECIDED = {
    "checked by message rules": """
        create_message update_message create_thread create_thread_from_message
        update_voice_channel_status update_stage_instance update_my_guild_member
        create_guild_scheduled_event update_guild_scheduled_event create_guild_emoji
        update_guild_emoji create_guild_sticker update_guild_sticker
        create_guild_soundboard_sound update_guild_soundboard_sound update_temporary_channel
        move_messages put_role_menu""",
    "checked when the message is sent": "create_attachments create_gif_upload",
    "checked by the rule for names": "update_guild_member update_my_nick add_guild_member",
    "checked for threads, and otherwise written by staff": "update_channel",
    "written by staff": """
        create_guild_role update_guild_role update_guild create_guild_channel steer_invitation
        action_guild_join_request decide_report decide_appeal create_moderator_note
        create_webhook update_webhook create_feed update_feed finish_bridge""",
    "read by staff only": """
        submit_join_request claim_imported_author report_message report_member appeal_ban
        contact_moderators""",
    "bots, webhooks and direct messages are exempt": """
        update_webhook_by_token execute_slack_compatible_webhook
        execute_github_compatible_webhook add_group_dm_user create_interaction_response
        create_roster""",
    "nobody reads the strings": """
        create_channel_invite update_invite_target_users update_self_voice_state update_call
        request_voice_state
        create_guild_scheduled_event_exception update_guild_scheduled_event_exception
        create_guild_export request_guild_members request_channel_statuses request_channel_info
        subscribe_guilds preview_feed delete_guild delete_guild_by_post""",
}


def test_every_operation_with_text_has_a_decision() -> None:
    with_text = {
        operation.name
        for operation in OPERATIONS.values()
        if (operation.method or operation.op) and issubclass(operation.scope, GuildScope)
        if not operation.needs & P.MANAGE_GUILD
        and "StrType" in repr(inspect.type_info(operation.body))
    }
    assert with_text - set(" ".join(DECIDED.values()).split()) == set()


async def test_texts_outside_messages_are_checked(app: AppHarness) -> None:
    guild: dict[str, Any] = {"guild_id": GUILD}

    async def create(operation: str, **body: Any) -> int:
        return int((await app.call(operation, ANN, body, **guild))["id"])

    staff = P.MANAGE_CHANNELS | P.MUTE_MEMBERS | P.MOVE_MEMBERS | P.SET_VOICE_CHANNEL_STATUS
    await mods(app, staff | P.MANAGE_EVENTS | P.CREATE_GUILD_EXPRESSIONS)
    voice = await create("create_guild_channel", name="Voice", type=2)
    stage = await create("create_guild_channel", name="Stage", type=13)
    start = timestamp(app.leader.wall_ms() + 3_600_000)
    event = {"name": "Cat show", "entity_type": 2, "privacy_level": 2}
    event |= {"channel_id": str(voice), "scheduled_start_time": start}
    old = guild | {
        "guild_scheduled_event_id": await create("create_guild_scheduled_event", **event)
    }
    await rule(app, actions=[BLOCK, ALERT])
    attempts: list[tuple[str, Any, dict[str, Any]]] = [
        ("update_voice_channel_status", {"status": "c*at*"}, {"channel_id": voice}),
        ("create_stage_instance", {"topic": "cat", "channel_id": str(stage)}, {}),
        ("update_my_guild_member", {"bio": "c**a**t"}, guild),
        ("create_guild_scheduled_event", event, guild),
        ("update_guild_scheduled_event", {"description": "cat"}, old),
        ("create_guild_emoji", {"name": "big_cat", "image": IMAGE}, guild),
    ]
    for name, body, place in attempts:
        with pytest.raises(ApiError) as refused:
            await app.call(name, CAT, body, **place)
        assert refused.value.error is TITLE_BLOCKED, name
    assert len(await alerts(app)) == len(attempts)
    await app.call("update_guild_scheduled_event", CAT, {"description": "dog"}, **old)


async def test_file_names_are_checked_without_counters_and_endings(app: AppHarness) -> None:
    words = {"keyword_filter": ["кот", "*420*"], "regex_patterns": [r"\w\.[a-z]{3}"]}
    await rule(app, trigger_metadata=words)
    with pytest.raises(ApiError) as refused:
        await post(app, await uploaded_file(app, filename="мой_кот.txt"))
    assert refused.value.error is MESSAGE_BLOCKED
    created = await post(app, await uploaded_file(app, filename="IMG_4201.txt"))
    edit = {"attachments": [{"id": created["attachments"][0]["id"], "title": "кот"}]}
    with pytest.raises(ApiError) as refused:
        await app.call("update_message", BOB, edit, channel_id=TEXT, message_id=int(created["id"]))
    assert refused.value.error is MESSAGE_BLOCKED


async def test_a_message_with_many_long_urls_is_checked_to_its_end(app: AppHarness) -> None:
    await rule(app)
    embeds = [
        {"title": "a", "url": f"https://a.test/{'x' * 2000}/{n}"} for n in (1, 2, 3, 4, "cat")
    ]
    await app.call("create_message", BOB, {"embeds": embeds[:-1]}, channel_id=TEXT)
    with pytest.raises(ApiError) as refused:
        await app.call("create_message", BOB, {"embeds": embeds}, channel_id=TEXT)
    assert refused.value.error is MESSAGE_BLOCKED
