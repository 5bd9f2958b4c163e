"""Every changing operation against every sanction. Exceptions are listed by name."""

from typing import Any

import pytest

from hearth.actions.messages.polls.votes import end_due_polls
from hearth.core.errors import (
    BANNED,
    CANNOT_MESSAGE_USER,
    MISSING_ACCESS,
    NO_FRIEND_REQUESTS,
    UNKNOWN_MEMBER,
    ApiError,
)
from hearth.core.operations import OPERATIONS, Operation, Principal
from hearth.core.permissions import ALL_PERMISSIONS, P
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.moderation.sanctions import ALWAYS_ALLOWED
from hearth.runtime.scopes import ChannelScope, GuildScope, PublicScope
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.calls import dial, dm, snapshot
from tests.support.actions.messages import question
from tests.support.actions.onboarding import call_in_guild, create_invite, get_member
from tests.support.actions.sanctions import HOLDS, sanction, set_everyone_permissions, set_member
from tests.support.actions.undo import send_message


def names(text: str) -> set[str]:
    return set(text.split())


CHANGING = [op for op in OPERATIONS.values() if op.method not in ("", "GET") or op.op]
IN_PLACES = [
    op for op in CHANGING if issubclass(op.scope, GuildScope) and not op.scope.token_in_path
]

FOR_OUTSIDERS = names("accept_invite appeal_ban delete_my_join_request submit_join_request")
ALLOWED = FOR_OUTSIDERS | names("""
    contact_moderators
    ack_guild ack_message ack_pins delete_ack delete_message delete_my_message_reaction
    join_listed_guild leave_guild leave_scheduled_event leave_thread report_member report_message
    request_call_connect request_channel_info request_channel_statuses request_guild_members
    request_last_messages request_soundboard_sounds stop_ringing subscribe_guild subscribe_guilds
""")

DELEGATING = names("""
    create_interaction create_stage_instance schedule_message answer_oauth2_request stay_as_member
""")
"""Operations that pass the gate again, in the guild or channel."""

FIRST_CONTACT = names("""
    create_dm create_relationship send_friend_request
""")
"""Operations that need a friendship, a conversation, or a shared guild without a sanction."""

ACCOUNT_WIDE = names("""
    add_favorite_channel delete_favorite_channel erase_my_former_guild restore_my_former_guild
    add_favorite_gif add_recent_gif clear_recent_gifs delete_favorite_gif
    ack_my_notices
    ack_bulk ack_my_cases bulk_set_application_commands bulk_set_guild_application_commands
    call_in_console clear_request_log create_application create_application_command
    create_application_emoji create_console_proof create_guild_application_command
    create_guild_from_template create_harvest create_my_guild create_passkey delete_application
    delete_application_command delete_application_emoji delete_attachment
    delete_guild_application_command delete_my_account delete_my_authorization delete_passkey
    delete_recent_mention delete_relationship delete_saved_message delete_scheduled_message
    convert_image create_voice_remote_code delete_voice_remote update_voice_remote_status
    disable_my_account disable_totp draw_totp_secret enable_totp link_identity logout
    logout_auth_sessions notify_my_devices prove_with_passkey prove_with_sso put_import_piece
    list_message_previews restore_recent_mention
    refresh_attachment_urls regenerate_backup_codes register_device resend_verification
    reset_application_secret reset_application_token save_message start_my_sso start_passkey_proof
    unlink_identity unregister_device update_all_notification_settings update_application
    update_application_bot update_application_command update_application_emoji
    update_guild_application_command update_my_application update_my_profile update_my_user
    update_note update_notification_preferences update_notification_settings update_passkey
    update_presence update_proto_settings update_relationship update_scheduled_message
    update_user_settings set_archive_consent set_bridge_consent
    approve_login_code create_login_code delete_login_code create_recovery_key
    secure_my_account remove_review_item publish_dm_card save_dm_key_file
    create_character update_character delete_character import_characters download_character_avatar
    get_or_create_calendar_address delete_calendar_address
""")
"""Operations on the caller's own account and applications. Only disabling stops them."""

READ_ONLY = ["timeout", *HOLDS, "unverified"]


def test_every_operation_is_classified() -> None:
    outside = {op.name for op in CHANGING if not issubclass(op.scope, GuildScope | PublicScope)}
    assert outside == DELEGATING | FIRST_CONTACT | ACCOUNT_WIDE
    assert OPERATIONS.keys() >= ALWAYS_ALLOWED >= ALLOWED


async def error_code(app: AppHarness, operation: Operation, **place: Any) -> int:
    """Call as bob, without a body: the gate must refuse before the operation reads one."""
    params = dict.fromkeys(operation.parameters, 1) | {"guild_id": GUILD, "user_id": CAT} | place
    body = None
    if operation.name == "request_voice_state":
        body = operation.body(guild_id=GUILD, channel_id=TEXT)
    app.clock.seconds += 1
    with pytest.raises(ApiError) as caught:
        await dispatch_operation(
            app.leader, operation, Principal(kind="user", user_id=BOB), params, body
        )
    return caught.value.error.code


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.parametrize("kind", [*READ_ONLY, "kick", "ban"])
async def test_a_guild_sanction_covers_every_operation(app: AppHarness, kind: str) -> None:
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    webhook = await app.call("create_webhook", ANN, {"name": "CI"}, channel_id=TEXT)
    place = {
        "channel_id": TEXT,
        "webhook_id": int(webhook["id"]),
        "code": await create_invite(app, BOB),
    }
    await sanction(app, kind)
    allowed, codes = (ALLOWED, {50013}) if kind in READ_ONLY else (FOR_OUTSIDERS, {50001, 10004})
    if kind == "unverified":
        allowed = allowed | {"put_onboarding_responses", "claim_imported_author"}
        codes.add(50009)
    found = {
        op.name: await error_code(app, op, **place) for op in IN_PLACES if op.name not in allowed
    }
    if kind in READ_ONLY:  # Only DMs can be encrypted.
        assert found.pop("create_roster") == found.pop("request_encryption") == 50024
    assert {name: code for name, code in found.items() if code not in codes} == {}
    assert app.take_events() == []


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.parametrize("kind", ["block", "privacy", "own privacy"])
async def test_blocks_and_privacy_cover_every_operation_in_the_dm(
    app: AppHarness, kind: str
) -> None:
    channel = await dm(app, BOB, ANN)
    await send_message(app, BOB, "before", channel)
    await sanction(app, kind)
    found = {
        op.name: await error_code(app, op, channel_id=channel)
        for op in [*IN_PLACES, OPERATIONS["request_call_state"], OPERATIONS["post_scheduled"]]
        if issubclass(op.scope, ChannelScope)
        and not op.path.startswith("/webhooks")
        and op.name not in {*ALLOWED, "delete_channel"}
    }
    # 50003 is for operations that no DM has.
    others = {name: code for name, code in found.items() if code not in (50007, 50003)}
    if kind == "own privacy":
        assert others == {"delete_pin": 10008, "deprecated_delete_pin": 10008}
    else:
        assert others == {"add_my_message_reaction": 90001}
    assert app.take_events() == []
    assert await app.call("get_call", BOB, channel_id=channel) == {"ringable": False}


async def test_privacy_leaves_a_running_call_its_controls(app: AppHarness) -> None:
    channel = await dm(app, BOB, ANN)
    await dial(app, BOB, channel)
    await sanction(app, "privacy")
    await app.expect_error(CANNOT_MESSAGE_USER, "ring_call", BOB, channel_id=channel)
    await dial(app, BOB, channel, self_mute=True)
    assert (await snapshot(app, channel)).voice_states[BOB].self_mute


@pytest.mark.parametrize("kind", ["timeout", "queue", "unverified"])
async def test_a_read_only_member_can_clean_up_report_and_leave(app: AppHarness, kind: str) -> None:
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    own, other = await send_message(app, BOB, "mine"), await send_message(app, CAT, "hers")
    await set_member(app, BOB, bio="rude")
    await sanction(app, kind)
    for name, body in (("update_my_guild_member", {"bio": "ruder"}), ("delete_message", None)):
        with pytest.raises(ApiError, match=r"50013|50009"):
            await call_in_guild(app, name, BOB, body, channel_id=TEXT, message_id=other)
    await call_in_guild(app, "update_my_guild_member", BOB, {"bio": None})
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=other)
    await app.call("report_message", BOB, {"category": "spam"}, channel_id=TEXT, message_id=other)
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=own)
    assert len(await app.call("list_messages", BOB, channel_id=TEXT)) == 1
    await call_in_guild(app, "leave_guild", BOB)


@pytest.mark.parametrize("kind", ["timeout", "queue", "unverified"])
async def test_a_read_only_member_makes_first_contact_only_with_moderators(
    app: AppHarness, kind: str
) -> None:
    await sanction(app, kind)
    channel = await dm(app, BOB, CAT)
    await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", BOB, {"content": "hi"}, channel_id=channel
    )
    await app.expect_error(CANNOT_MESSAGE_USER, "create_dm", BOB, {"recipients": [ANN, CAT]})
    await app.expect_error(NO_FRIEND_REQUESTS, "create_relationship", BOB, user_id=CAT)
    assert await send_message(app, BOB, "sorry", await dm(app, BOB, ANN))


async def test_a_block_ends_the_call_and_silences_rings_in_groups(app: AppHarness) -> None:
    group = int((await app.call("create_dm", BOB, {"recipients": [ANN, CAT]}))["id"])
    channel = await dm(app, BOB, ANN)
    await dial(app, BOB, channel)
    await app.call("ring_call", BOB, channel_id=channel)
    await sanction(app, "block")
    assert (await snapshot(app, channel)).calls == {}
    await dial(app, BOB, group)
    await app.call("ring_call", BOB, channel_id=group)
    assert (await snapshot(app, group)).calls[group].ringing == (CAT,)


async def test_a_blocked_user_pulls_nobody_into_a_thread(app: AppHarness) -> None:
    created = await app.call("create_thread", BOB, {"name": "Hey", "type": 12}, channel_id=TEXT)
    thread = int(created["id"])
    await sanction(app, "block")
    await app.expect_error(MISSING_ACCESS, "add_thread_member", BOB, channel_id=thread, user_id=ANN)
    await send_message(app, BOB, f"<@{ANN}> <@{CAT}>", thread)
    assert (await app.snapshot()).threads[thread].members.keys() == {BOB, CAT}


@pytest.mark.parametrize("kind", ["timeout", "queue"])
async def test_rejoining_lifts_nothing_and_posts_nothing(app: AppHarness, kind: str) -> None:
    await call_in_guild(app, "update_guild", ANN, {"system_channel_id": TEXT})
    await set_member(app, BOB, mute=True, deaf=True)
    await sanction(app, kind)
    before = await get_member(app, BOB)
    await call_in_guild(app, "leave_guild", BOB)
    await app.call("accept_invite", BOB, code=await create_invite(app))
    assert await get_member(app, BOB) | {"joined_at": before["joined_at"]} == before
    assert "MESSAGE_CREATE" not in app.take_events()
    assert bool((await app.snapshot()).required_guild.raid_detected_at_ms) == (kind == "queue")


@pytest.mark.parametrize("kind", ["block", "privacy", "ban", "suspend"])
async def test_the_persons_poll_ends_without_a_new_message(app: AppHarness, kind: str) -> None:
    channel = TEXT if kind == "ban" else await dm(app, BOB, ANN)
    await app.call("create_message", BOB, {"poll": question(duration=1)}, channel_id=channel)
    await sanction(app, kind)
    app.clock.seconds += 3601
    await app.run_job(end_due_polls)
    (message,) = await app.call("list_messages", ANN, channel_id=channel)
    assert message["poll"]["results"]["is_finalized"]


async def test_a_kick_does_not_lift_a_ban(app: AppHarness) -> None:
    code = await create_invite(app)
    await sanction(app, "ban")
    await app.expect_error(UNKNOWN_MEMBER, "delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    await app.expect_error(BANNED, "accept_invite", BOB, code=code)
