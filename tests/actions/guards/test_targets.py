"""A request is rejected if its object doesn't exist, or has the wrong type or state."""

from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from msgspec.structs import replace

from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.core.ids import MAX_ID
from hearth.core.operations import BearerGrant
from hearth.core.operator.exports import FAILED, QUEUED
from hearth.core.permissions import P
from hearth.core.users.auth.models import SUSPENDED
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.guards import (
    DELETE_CHANNEL,
    DELETE_GUILD,
    UNKNOWN,
    Case,
    Scene,
    change_roles,
    configure,
    edit,
    edit_row,
    rejects,
    set_account,
    set_caller,
    table,
    wait,
)
from tests.support.actions.voice_messages import FLAG
from tests.support.samples.components import button, row
from tests.support.sweeps.recipes import (
    BY_INTERACTION,
    CLIENT,
    IN_GUILD,
    INTERACTION,
    OF_BOT,
    POLL,
    PROOF,
    result,
)
from tests.support.sweeps.requests import Request
from tests.support.sweeps.samples import RUN, SUBMITTED

OUTSIDE_GUILDS = {
    "get_guild_preview": "UNKNOWN_GUILD",
    "get_member_verification": "UNKNOWN_GUILD",
    "get_guild_widget": "UNKNOWN_GUILD",
    "appeal_ban": "UNKNOWN_BAN",
}
ORIGINAL = Request("get_original_webhook_message", **BY_INTERACTION)
EXPLAIN = {"user": "{user}", "permission": "VIEW_CHANNEL"}
GRANT = {"guild": "{guild}", "user": "{member}"}
AUTHORIZE_BOT = {"client_id": "{bot}", "scope": "bot"}
AUTHORIZE_WEBHOOK = {"client_id": "{bot}", "scope": "webhook.incoming", "response_type": "code"}
REGISTER = Request(
    "register", PROOF | {"username": "newcomer", "invite": "{invite.code}"}, by="anonymous"
)
ASSIGN = Request("steer_imported_author", {"step": "assign", "user_id": "{claimant}"})
STREAM = {"target_type": 1, "target_user_id": "{talker}"}
DEFERRED = {"webhook_id": "{bot}", "webhook_token": "{interaction.token}"}


def run_command(
    application: str = "{bot}", channel: str = "{channel}", by: str = "user", **data: Any
) -> Request:
    return Request(
        "create_interaction",
        {
            "application_id": application,
            "channel_id": channel,
            "type": 2,
            "data": RUN | {"options": []} | data,
        },
        by=by,
    )


def submit_modal(id: str = "{modal}", **body: str) -> Request:
    data = {"id": id, "custom_id": "form", "components": SUBMITTED}
    return Request("create_interaction", INTERACTION | {"type": 5, "data": data} | body)


def play_sound(channel: str = "{voice}", **body: str) -> Request:
    return Request(
        "send_soundboard_sound",
        {"sound_id": "{sound}"} | body,
        channel_id=channel,
        given="connected",
    )


def forward(message: str, *, file: str = "", **body: Any) -> Request:
    reference = {"type": 1, "channel_id": "{channel}", "message_id": message}
    return Request(
        "create_message", {"content": "", "message_reference": reference} | body, file=file
    )


EXTRA_KINDS = {
    "second_install": result("join_bot", {"user": "{bot}"}, guild_id="{owned_guild}"),
    "foreign_command": result(
        "create_guild_application_command",
        guild_id="{owned_guild}",
        given="second_install",
        **OF_BOT,
    ),
    "starter": result("list_messages", pick="0", channel_id="{message}", given="branch"),
    "branch": result("create_thread_from_message"),
    "lounge": result("create_guild_channel", {"type": 2}),
    "bot_dm": result("create_dm", {"recipient_id": "{bot}"}),
    "guild_only_command": result("create_application_command", {"contexts": [0]}, **OF_BOT),
    "loading": result("create_interaction_response", pick="resource.message"),
    "single_event": result("create_guild_scheduled_event", {"recurrence_rule": None}),
    "single_occurrence": result(
        "list_scheduled_event_occurrences",
        pick="0.event_exception_id",
        guild_scheduled_event_id="{single_event}",
    ),
    "forwarded": lambda scene: scene.send(forward("{message}")),
}


@table(
    *(
        rejects(error, Request(name, guild_id=id))
        for name, error in OUTSIDE_GUILDS.items()
        for id in (UNKNOWN, "{dm}")
    ),
    *(
        rejects("MISSING_ACCESS", Request("list_guild_application_commands", guild_id=id, **OF_BOT))
        for id in (UNKNOWN, "{bot_dm}")
    ),
    rejects("UNKNOWN_GUILD", Request("join_guild", {"user": "{user}"}, guild_id=UNKNOWN)),
    *(
        rejects(
            "UNKNOWN_APPLICATION",
            Request("list_guild_application_command_permissions", application_id=id),
        )
        for id in (UNKNOWN, "{application}")
    ),
    rejects(
        "UNKNOWN_APPLICATION",
        Request("get_oauth2_request", query=AUTHORIZE_BOT | {"client_id": UNKNOWN}),
    ),
    rejects("UNKNOWN_APPLICATION", Request("get_my_application"), set_caller(kind="bot")),
    rejects(
        "UNKNOWN_APPLICATION",
        Request(
            "install_application",
            {"application_id": UNKNOWN, "scopes": ["bot"], "permissions": 0},
            by="user",
            **IN_GUILD,
        ),
    ),
    rejects(
        "UNKNOWN_APPLICATION",
        Request(
            "create_incoming_webhook",
            {"application_id": UNKNOWN},
            by="user",
            channel_id="{channel}",
        ),
    ),
    rejects(
        "UNAUTHORIZED",
        Request("get_my_oauth2_authorization"),
        set_caller(bearer=BearerGrant(1, (), 1 << 60)),
    ),
    rejects("UNKNOWN_INTEGRATION", Request("take_over_guild_bot", user_id="{application}")),
    rejects("UNKNOWN_APPLICATION_COMMAND", run_command(id=UNKNOWN)),
    rejects("UNKNOWN_APPLICATION_COMMAND", run_command("{other_bot}")),
    rejects("UNKNOWN_INTERACTION", submit_modal(UNKNOWN)),
    rejects("UNKNOWN_INTERACTION", submit_modal(application_id="{other_bot}")),
    rejects("UNKNOWN_CHANNEL", ORIGINAL, DELETE_CHANNEL),
    rejects("UNKNOWN_CHANNEL", ORIGINAL, DELETE_GUILD),
    rejects(
        "UNKNOWN_MESSAGE", Request("get_webhook_message", message_id=UNKNOWN, **BY_INTERACTION)
    ),
    rejects("UNKNOWN_WEBHOOK", Request("get_webhook", webhook_id=UNKNOWN)),
    rejects("UNKNOWN_USER", Request("get_user_profile", user_id=UNKNOWN)),
    rejects(
        "UNKNOWN_USER", Request("delete_group_dm_user", channel_id="{group}", user_id="{stranger}")
    ),
    rejects(
        "INVALID_RECIPIENTS", Request("create_dm", {"recipients": ["{member}", "{owner}", UNKNOWN]})
    ),
    rejects(
        "UNKNOWN_CHANNEL",
        Request("open_private_channel", {"user_ids": [UNKNOWN]}, by="system", channel_id="{dm}"),
    ),
    rejects("UNKNOWN_CHANNEL", Request("end_call", by="system", home_id=UNKNOWN)),
    rejects("UNKNOWN_CASE", Request("decide_appeal", appeal_id=UNKNOWN)),
    rejects("UNKNOWN_CASE", Request("decide_report", report_id=UNKNOWN)),
    rejects("UNKNOWN_ACTION", Request("erase_moderator_action", action_id=UNKNOWN)),
    rejects(
        "UNKNOWN_CHANNEL",
        Request(
            "dry_run_permissions",
            {"change": "sync", "parent_id": "{category}", "channel_id": UNKNOWN},
        ),
    ),
    rejects("CHANNEL_INVALID", Request("update_guild_widget_settings", {"channel_id": UNKNOWN})),
    rejects("ROLE_UNKNOWN", Request("update_guild_emoji", {"roles": [UNKNOWN]})),
    rejects("UNKNOWN_SOUND", play_sound(sound_id=UNKNOWN, source_guild_id=UNKNOWN)),
    rejects("UNKNOWN_SOUND", play_sound(sound_id=UNKNOWN, source_guild_id="{owned_guild}")),
    rejects(
        "UNKNOWN_SCHEDULED_EVENT",
        Request(
            "create_stage_instance", {"channel_id": "{stage}", "guild_scheduled_event_id": UNKNOWN}
        ),
    ),
    rejects(
        "UNKNOWN_SCHEDULED_EVENT",
        Request(
            "list_guild_scheduled_event_exception_users", guild_scheduled_event_exception_id=UNKNOWN
        ),
    ),
    rejects(
        "BASE_TYPE_CHOICES",
        Request("answer_scheduled_event_occurrence", guild_scheduled_event_exception_id=UNKNOWN),
    ),
    rejects("UNKNOWN_INVITE", Request("invite_resolve"), DELETE_CHANNEL),
    rejects("UNKNOWN_INVITE", Request("invite_revoke"), DELETE_CHANNEL),
    rejects(
        "UNKNOWN_AUTHOR",
        Request("create_author_link", by="system", author_id=UNKNOWN, code="x", **IN_GUILD),
    ),
    rejects(
        "EMOJI_INVALID",
        Request(
            "create_my_guild",
            {
                "channels": [
                    {"name": "x", "type": 15, "default_reaction_emoji": {"emoji_id": UNKNOWN}}
                ]
            },
        ),
    ),
    rejects(
        "UNKNOWN_INTEGRATION", Request("delete_guild_integration", integration_id="{application}")
    ),
    rejects("UNKNOWN_APPLICATION_COMMAND", run_command(id="{foreign_command}")),
    rejects(
        "UNKNOWN_APPLICATION_COMMAND",
        Request(
            "set_guild_application_command_permissions",
            {"permissions": []},
            command_id="{foreign_command}",
            **OF_BOT,
        ),
    ),
    rejects(
        "UNKNOWN_SCHEDULED_EVENT",
        Request(
            "list_guild_scheduled_event_exception_users",
            guild_scheduled_event_exception_id=str(MAX_ID),
        ),
    ),
    rejects(
        "NUMBER_TYPE_COERCE",
        Request("update_all_notification_settings", {"guilds": {str(MAX_ID + 1): {}}}),
    ),
)
async def test_an_unknown_object_is_rejected(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects(
        "UNKNOWN_CASE",
        Request("decide_report_as_operator", {"report": UNKNOWN, "state": "dismissed"}),
    ),
    rejects(
        "UNKNOWN_CASE",
        Request("decide_appeal_as_operator", {"appeal": UNKNOWN, "state": "accepted"}),
    ),
    rejects("INVALID_SESSION", Request("end_sessions", {"user": "{user}", "session": "x"})),
    rejects("UNKNOWN_ROLE", Request("grant_role", GRANT | {"role": "nothing"})),
    rejects(
        "ROLE_AMBIGUOUS",
        Request("grant_role", GRANT | {"role": "mods"}),
        edit("roles", "role", name="mods"),
    ),
    rejects("GUILD_AMBIGUOUS", Request("find_guild", {"guild": "{name}"}), "guild", "owned_guild"),
    rejects(
        "CHANNEL_AMBIGUOUS",
        Request("explain_permission", EXPLAIN | {"channel": "{name}"}),
        "channel",
        "target",
    ),
    rejects("UNKNOWN_CHANNEL", Request("explain_permission", EXPLAIN | {"channel": "nothing"})),
    rejects("NOT_IN_DM", Request("explain_permission", EXPLAIN | {"channel": "{dm}"})),
    rejects("UNKNOWN_CHANNEL", Request("read_messages", {"channel": UNKNOWN})),
    rejects("UNKNOWN_CHANNEL", Request("show_message", {"channel": UNKNOWN, "message": UNKNOWN})),
    rejects("INVALID_FORM", Request("create_user", {"username": "a@b"})),
    rejects("IMPORT_PATH_INVALID", Request("check_import", {"kind": "dce", "path": "a\0"})),
)
async def test_the_operator_must_name_exactly_one_object(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("FEATURE_DISABLED", Request("compact_storage")),
    rejects("FEATURE_DISABLED", Request("start_task", {"name": "stats"})),
    rejects("FEATURE_DISABLED", Request("start_recovery", {"step": "discard"})),
    rejects("FEATURE_DISABLED", Request("show_server_settings")),
    rejects("FEATURE_DISABLED", Request("check_voice")),
    rejects("UNKNOWN_IMPORT_FILE", Request("delete_import_file", {"name": "a.zip"})),
)
async def test_a_service_that_is_not_running_is_reported(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("WRONG_CHANNEL_TYPE", Request("get_dm_command_index")),
    rejects(
        "WRONG_CHANNEL_TYPE", Request("delete_channel_permission_overwrite", channel_id="{thread}")
    ),
    rejects("WRONG_CHANNEL_TYPE", Request("set_channel_retention", channel_id="{category}")),
    rejects("WRONG_CHANNEL_TYPE", Request("set_channel_archive", channel_id="{thread}")),
    rejects("WRONG_CHANNEL_TYPE", Request("list_public_archived_threads", channel_id="{voice}")),
    rejects(
        "WRONG_CHANNEL_TYPE",
        Request("follow_channel", {"webhook_channel_id": "{forum}"}, channel_id="{news}"),
    ),
    rejects("WRONG_CHANNEL_TYPE", Request("create_webhook", channel_id="{thread}")),
    rejects(
        "WRONG_CHANNEL_TYPE",
        Request(
            "answer_oauth2_request",
            {"authorize": True, "webhook_channel_id": "{thread}"},
            query=AUTHORIZE_WEBHOOK,
        ),
    ),
    rejects(
        "CHANNEL_INVALID_TYPE",
        Request("update_guild_widget_settings", {"channel_id": "{category}"}),
    ),
    rejects("NOT_A_TEXT_CHANNEL", run_command(channel="{category}")),
    rejects(
        "UNKNOWN_APPLICATION_COMMAND", run_command(channel="{bot_dm}", id="{guild_only_command}")
    ),
    rejects(
        "NOT_IN_DM",
        Request("explain_channel_permission", query={"permission": "SPEAK"}, channel_id="{dm}"),
    ),
    rejects("INVALID_FORM", Request("update_channel", {"voice_encryption": "required"})),
    rejects("SYSTEM_MESSAGE", Request("create_thread_from_message", message_id="{notice}")),
    rejects("FORWARD_INVALID_MESSAGE_TYPE", forward("{notice}")),
    rejects("FORWARD_INVALID_MESSAGE_TYPE", forward("{loading}")),
    *(
        rejects(
            "INVALID_MESSAGE_TYPE",
            Request("crosspost_message", message_id=id),
            edit("channels", "channel", type=5),
        )
        for id in ("{notice}", "{forwarded}")
    ),
    rejects("NOT_A_POLL", Request("get_answer_voters")),
    rejects("NOT_A_POLL", Request("list_poll_non_voters")),
    rejects(
        "BASE_TYPE_CHOICES",
        Request(
            "answer_scheduled_event_occurrence",
            guild_scheduled_event_id="{single_event}",
            guild_scheduled_event_exception_id="{single_occurrence}",
        ),
    ),
    rejects("WRONG_CHANNEL_TYPE", Request("create_pin", channel_id="{category}")),
    rejects("WRONG_CHANNEL_TYPE", Request("update_voice_channel_status")),
    rejects("WRONG_CHANNEL_TYPE", Request("join_thread")),
    rejects("UNKNOWN_APPLICATION_COMMAND", run_command(channel="{bot_group}", by="outsider")),
    rejects(
        "SYSTEM_MESSAGE",
        Request(
            "bulk_delete_messages", {"messages": ["{starter}", "{message}"]}, channel_id="{branch}"
        ),
    ),
    rejects(
        "POLL_STAYS", Request("update_original_webhook_message", {"poll": POLL}, **BY_INTERACTION)
    ),
)
async def test_the_wrong_type_of_object_is_rejected(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("UNKNOWN_INTERACTION", submit_modal(), wait(86_400)),
    rejects(
        "UNKNOWN_APPLICATION",
        Request("get_oauth2_request", query=AUTHORIZE_BOT),
        set_account("bot", disabled=SUSPENDED),
    ),
    rejects(
        "UNKNOWN_INVITE",
        Request("get_invite_target_users", code="{targeted_invite.code}"),
        wait(30 * 86_400),
    ),
    rejects("UNKNOWN_INVITE", REGISTER, edit("guild", features=("INVITES_DISABLED",))),
    rejects("INVITES_PAUSED", REGISTER, edit("guild", invites_disabled_until_ms=1 << 42)),
    rejects(
        "INVITES_PAUSED",
        Request("join_listed_guild", by="stranger"),
        edit("guild", features=("COMMUNITY", "DISCOVERABLE", "INVITES_DISABLED")),
    ),
    rejects(
        "BANNED",
        Request("submit_join_request", {"form_fields": [{"response": "x"}]}, by="applicant"),
        Request("ban_user_from_guild", user_id="{applicant}"),
    ),
    rejects(
        "UNKNOWN_JOIN_REQUEST",
        Request("action_guild_join_request", {"action": "REJECTED"}),
        Request("action_guild_join_request"),
    ),
    rejects(
        "EVENT_FINISHED",
        Request("create_guild_scheduled_event_exception"),
        Request("update_guild_scheduled_event", {"status": 4}),
    ),
    rejects(
        "CASE_DECIDED",
        Request("decide_appeal", {"state": "denied"}),
        Request("decide_appeal", {"state": "denied"}),
    ),
    rejects(
        "UNKNOWN_ACTION",
        Request("erase_moderator_action"),
        Request("undo_moderator_actions", {"user_id": "{user}"}),
    ),
    rejects(
        "INVALID_STICKER",
        Request("create_message", {"sticker_ids": ["{sticker}"]}),
        edit("stickers", "sticker", available=False),
    ),
    rejects(
        "GUILD_INVITE_INVALID_STREAMER",
        Request("create_channel_invite", STREAM, channel_id="{voice}"),
    ),
    rejects(
        "GUILD_INVITE_INVALID_STREAMER",
        Request("create_channel_invite", STREAM, channel_id="{lounge}"),
        edit("voice_states", "talker", self_stream=True),
    ),
    rejects("EFFECT_OUTSIDE_VOICE", play_sound("{lounge}")),
    rejects("EFFECT_WHILE_SILENCED", play_sound(), edit("members", "user", deaf=True)),
    rejects("EFFECT_WHILE_SILENCED", play_sound(), edit("voice_states", "user", self_deaf=True)),
    rejects("EFFECT_WHILE_SILENCED", play_sound(), edit("voice_states", "user", suppress=True)),
    rejects("MFA_NOT_ENABLED", Request("regenerate_backup_codes", PROOF)),
    rejects(
        "ROUTE_NOT_FOUND", Request("download_harvest"), edit_row("harvest", "user", status=FAILED)
    ),
    rejects(
        "RATE_LIMITED",
        Request("create_harvest"),
        "harvest",
        edit_row("harvest", "user", status=QUEUED, created_at_ms=0),
    ),
    rejects("AUTHOR_CLAIMED", ASSIGN, ASSIGN),
    rejects("AUTHOR_CLAIMED", Request("steer_imported_author", {"step": "link"}), ASSIGN),
    rejects(
        "AUTHOR_CLAIMED",
        Request("settle_claim", {"author_id": "{author}", "proof": "code"}, by="user", **IN_GUILD),
        ASSIGN,
    ),
    rejects("AUTHOR_UNCLAIMED", Request("steer_imported_author", {"step": "release"})),
    rejects(
        "UNKNOWN_AUTHOR",
        Request("steer_imported_author", {"step": "link"}),
        Request("steer_imported_author"),
    ),
    rejects(
        "NO_OPEN_CHANNEL",
        Request("steer_invitation"),
        "author",
        change_roles(revoke=P.VIEW_CHANNEL),
    ),
    rejects(
        "THREAD_EXISTS",
        Request("create_thread_from_message"),
        "branch",
        configure("log.page", AsyncMock(return_value=[])),
    ),
    rejects(
        "THREAD_EXISTS",
        Request("create_thread_from_message"),
        configure("log.page", AsyncMock(return_value=[b"left over"])),
    ),
    rejects(
        "USERNAME_ALREADY_TAKEN",
        Request("create_application", {"name": "r0bert"}),
        Request("create_user", {"username": "robert"}),
    ),
    rejects(
        "TAG_REQUIRED",
        Request("create_thread", {"message": {"content": "x"}}, channel_id="{forum}"),
        edit("channels", "forum", flags=16),
    ),
)
async def test_an_object_in_the_wrong_state_is_rejected(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("BASE_TYPE_REQUIRED", Request("update_member_verification", {"enabled": True})),
    rejects("BASE_TYPE_REQUIRED", Request("appeal_ban", {"text": " "}, by="banned")),
    rejects(
        "BASE_TYPE_REQUIRED",
        Request("answer_oauth2_request", {"authorize": True}, query=AUTHORIZE_BOT),
    ),
    rejects(
        "CHANNEL_INVALID",
        Request(
            "answer_oauth2_request",
            {"authorize": True, "webhook_channel_id": "{channel}", "guild_id": "{owned_guild}"},
            query=AUTHORIZE_WEBHOOK,
        ),
    ),
    rejects("OAUTH2_REFUSED", Request("revoke_oauth2_token", CLIENT, by="anonymous")),
    rejects("INVALID_FORM", Request("update_channel", {"name": ""}, channel_id="{thread}")),
    rejects("INVALID_FORM", Request("update_auto_moderation_rule", {"exempt_roles": [UNKNOWN]})),
    rejects(
        "NUMBER_TYPE_COERCE", Request("update_all_notification_settings", {"guilds": {"²": {}}})
    ),
    rejects(
        "DATE_TIME_TYPE_PARSE",
        Request(
            "update_self_voice_state",
            {"channel_id": "{stage}", "request_to_speak_timestamp": "soon"},
        ),
        "on_stage",
    ),
    rejects("THREAD_MESSAGE_NOT_ALLOWED", Request("create_thread", file="files[0]")),
    rejects("FORWARD_WITH_MORE", forward("{message}", file="files[0]")),
    rejects("FORWARD_WITH_MORE", forward("{message}", poll=POLL)),
    *(
        rejects(
            "VOICE_MESSAGE_WITH_MORE",
            Request("create_message", {"content": "", "flags": FLAG} | extra, by="bot"),
        )
        for extra in (
            {"poll": POLL},
            {"sticker_ids": ["{sticker}"]},
            {"components": [row(button())]},
        )
    ),
    rejects(
        "POLL_EPHEMERAL", Request("execute_webhook", {"flags": 64, "poll": POLL}, **BY_INTERACTION)
    ),
    rejects(
        "POLL_EPHEMERAL",
        Request("update_original_webhook_message", {"poll": POLL}, **DEFERRED),
        Request("create_interaction_response", {"data": {"flags": 64}}),
    ),
    rejects(
        "SOUND_INVALID",
        Request("create_guild_soundboard_sound"),
        configure("images.probe", AsyncMock(return_value=SimpleNamespace(duration_ms=None))),
    ),
)
async def test_an_incomplete_or_contradictory_request_is_rejected(scene: Scene, case: Case) -> None:
    await case.check(scene)


@pytest.mark.parametrize("parts", [["file"], ["target_users_file"] * 2], ids=["field", "two"])
async def test_invite_targets_come_in_one_named_file(scene: Scene, parts: list[str]) -> None:
    user_id, channel_id = await scene.id("user"), await scene.id("channel")
    uploads = [await uploaded_file(scene.app, part, b"%d" % user_id) for part in parts]
    with pytest.raises(ApiError) as caught:
        await scene.app.call(
            "create_channel_invite", user_id, uploads=uploads, channel_id=channel_id
        )
    assert "Send one file" in str(caught.value.body)


async def test_a_vanity_url_cannot_shadow_an_invite(scene: Scene) -> None:
    invite = await scene.runtime.metadata.invite((await scene.get("invite"))["code"])
    await scene.runtime.write([replace(invite, code="taken")])
    await rejects("INVALID_FORM", Request("update_guild_vanity_url", {"code": "taken"})).check(
        scene
    )


BLOCK_ALL = Request(
    "create_auto_moderation_rule", {"enabled": True, "trigger_metadata": {"keyword_filter": ["x"]}}
)
POST = Request("create_thread", {"message": {"content": "x"}}, by="member", channel_id="{forum}")
SEND, START = (
    Request("create_message", by="member"),
    Request("create_thread", {"type": 11}, by="member"),
)
SLOW_MODE = [edit("channels", kind, rate_limit_per_user=60) for kind in ("channel", "forum")]


@table(
    *(
        rejects("SLOWMODE", request, *SLOW_MODE, request, BLOCK_ALL)
        for request in (SEND, START, POST)
    ),
    rejects(
        "SLOWMODE", Request("create_thread_from_message", by="member"), *SLOW_MODE, START, BLOCK_ALL
    ),
    rejects(
        "THREAD_LOCKED",
        Request("create_message", by="member", channel_id="{thread}"),
        Request("update_channel", {"locked": True}, channel_id="{thread}"),
        BLOCK_ALL,
    ),
    *(
        rejects(
            "STORAGE_FULL",
            request,
            BLOCK_ALL,
            configure("require_log_space", Mock(side_effect=ApiError(errors.STORAGE_FULL))),
        )
        for request in (
            SEND,
            START,
            POST,
            Request("execute_webhook", {"content": "y"}),
            Request("crosspost_message", channel_id="{news}", message_id="{news_message}"),
            Request("request_call_state", {"channel_id": "{dm}"}, by="user", channel_id="{dm}"),
        )
    ),
)
async def test_a_doomed_request_stops_before_automod_and_other_effects(
    scene: Scene, case: Case
) -> None:
    await case.check(scene)


async def test_a_paused_invite_is_rejected_before_the_name_is_checked(scene: Scene) -> None:
    taken = Request("create_user", {"username": "newcomer"})
    await rejects(
        "INVITES_PAUSED", REGISTER, taken, edit("guild", invites_disabled_until_ms=1 << 42)
    ).check(scene)
