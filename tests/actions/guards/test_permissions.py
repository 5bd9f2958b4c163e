"""Checks of permissions, rank and two-factor authentication beyond an operation's `needs`."""

import json
from datetime import datetime
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from msgspec.structs import replace

from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.moderation.undo import revert_roles
from hearth.actions.moderation.undo.plan import create_draft
from hearth.actions.moderation.undo.step import UndoStep
from hearth.core.errors import ApiError
from hearth.core.guilds.members import Hold
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.operations import OPERATIONS, BearerGrant
from hearth.core.permissions import P
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.scopes import GuildScope
from tests.support.actions.guards import (
    HIDE_CHANNEL,
    KICK,
    MAKE_ADMIN,
    Case,
    Scene,
    change_roles,
    configure,
    deny,
    edit,
    hides,
    rejects,
    set_caller,
    table,
)
from tests.support.actions.voice_messages import FLAG, SAID, sound
from tests.support.samples.components import button, row
from tests.support.sweeps.recipes import (
    BY_INTERACTION,
    CLICK,
    IN_GUILD,
    IN_VOICE,
    LATER,
    OF_BOT,
    POLL,
    result,
)
from tests.support.sweeps.requests import Request
from tests.support.sweeps.samples import UPLOAD

IN_THREAD = {"channel_id": "{thread}", "message_id": "{reply}"}
SET_WIDGET = Request("update_guild_widget_settings", {"enabled": True, "channel_id": "{channel}"})
TIME_OUT = Request("update_guild_member", {"communication_disabled_until": None})
TIME_OUT.parts["body"].pop("nick")
RAISE_ROLE = edit("roles", "role", position=20)
PROMOTE_MEMBER = Request("add_guild_member_role", by="owner"), RAISE_ROLE
SPONSOR = Request("take_over_guild_bot", user_id="{bot}", by="user")
COMMAND_RULES = "list_guild_application_command_permissions"


def forward(kind: str) -> Request:
    reference = {"type": 1, "channel_id": "{channel}", "message_id": f"{{{kind}}}"}
    return Request(
        "create_message", {"content": "", "message_reference": reference}, channel_id="{target}"
    )


async def recording(scene: Scene) -> Any:
    body, uploads = {"flags": FLAG, "attachments": [SAID]}, [await sound(scene.app)]
    user_id, channel_id = await scene.id("user"), await scene.id("channel")
    return await scene.app.call(
        "create_message", user_id, body, uploads=uploads, channel_id=channel_id
    )


async def raise_bot_role(scene: Scene) -> None:
    roles = (await scene.aggregate()).snapshot.roles.values()
    await scene.commit(*(replace(role, position=20) for role in roles if role.bot_id))


async def make_bot_owner(scene: Scene) -> None:
    await scene.run(edit("guild", owner_id=await scene.id("bot")))


EXTRA_KINDS = {
    "recording": recording,
    "dm_message": result("create_message", channel_id="{dm}"),
    "external_sticker": result("create_guild_sticker", file="file", guild_id="{owned_guild}"),
    "sticker_message": result("create_message", {"sticker_ids": ["{external_sticker}"]}),
    "voice_webhook": result("create_webhook", channel_id="{voice}"),
    "thread_poll": result("create_message", {"poll": POLL}, channel_id="{thread}"),
    "thread_button": result(
        "create_message", {"components": [row(button())]}, by="bot", channel_id="{thread}"
    ),
    "owners_event": result(
        "create_guild_scheduled_event",
        IN_VOICE | {"entity_type": 1, "channel_id": "{stage}"},
        by="owner",
    ),
    "bot_dm": result("create_dm", {"recipient_id": "{bot}"}),
    "role_invite": result("create_channel_invite", {"role_ids": ["{role}"]}),
}


@table(
    rejects("MISSING_PERMISSIONS", Request(COMMAND_RULES, by="member", **OF_BOT)),
    rejects("MISSING_PERMISSIONS", SET_WIDGET, deny(P.CREATE_INSTANT_INVITE)),
    rejects("CHANNEL_INVALID", SET_WIDGET, HIDE_CHANNEL),
    rejects("MISSING_PERMISSIONS", TIME_OUT, change_roles(revoke=P.MODERATE_MEMBERS)),
    rejects(
        "MISSING_PERMISSIONS",
        Request(
            "bulk_update_guild_channels",
            [{"id": "{channel}", "parent_id": "{category}", "lock_permissions": True}],
        ),
        deny(P.MANAGE_ROLES),
        deny(P.MANAGE_ROLES, where="category"),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("update_message", {"embeds": [{"title": "x"}]}),
        deny(P.EMBED_LINKS),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("create_message", {"sticker_ids": ["{external_sticker}"]}),
        deny(P.USE_EXTERNAL_STICKERS),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        forward("sticker_message"),
        deny(P.USE_EXTERNAL_STICKERS, where="target"),
    ),
    rejects(
        "MISSING_PERMISSIONS", forward("recording"), deny(P.SEND_VOICE_MESSAGES, where="target")
    ),
    rejects(
        "FILE_TYPE_NOT_ALLOWED",
        forward("message"),
        configure("settings.media", MediaLimits(denied=(".png",))),
    ),
    rejects(
        "BODY_TOO_LARGE", forward("message"), configure("settings.media", MediaLimits(user_bytes=1))
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("create_thread", {"rate_limit_per_user": 0}, by="member"),
        edit("channels", "channel", default_thread_rate_limit_per_user=5),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request(
            "create_stage_instance",
            {"channel_id": "{stage}", "guild_scheduled_event_id": "{owners_event}"},
        ),
        change_roles(revoke=P.MANAGE_EVENTS),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("update_guild_member", {"channel_id": "{stage}"}, user_id="{talker}"),
        deny(P.MOVE_MEMBERS, where="stage"),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("get_voice_state", user_id="{talker}"),
        deny(P.CONNECT, where="voice"),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request(
            "update_self_voice_state",
            {"channel_id": "{stage}", "request_to_speak_timestamp": LATER["scheduled_at"]},
        ),
        "on_stage",
        deny(P.REQUEST_TO_SPEAK, where="stage"),
    ),
    rejects(
        "MISSING_ACCESS",
        Request("bulk_delete_webhook_messages", webhook_id="{voice_webhook}"),
        deny(P.CONNECT, where="voice"),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("steer_invitation", {"step": "forget_bot"}, by="user"),
        "author",
        MAKE_ADMIN,
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("create_channel_invite", {"role_ids": ["{role}"]}),
        change_roles(revoke=P.MANAGE_ROLES),
        Request(
            "set_channel_permission_overwrite",
            {"type": 1, "allow": P.MANAGE_ROLES, "deny": 0},
            by="owner",
            overwrite_id="{user}",
        ),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("update_channel", {"flags": 2}, channel_id="{post}"),
        change_roles(revoke=P.MANAGE_THREADS),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request(
            "update_guild_scheduled_event",
            IN_VOICE | {"status": 1},
            guild_scheduled_event_id="{owners_event}",
        ),
        deny(P.MANAGE_EVENTS, where="stage"),
    ),
    rejects("MISSING_PERMISSIONS", Request("create_moderator_note", user_id="{user}")),
    rejects("MISSING_PERMISSIONS", Request("find_guild_members", by="member")),
    rejects("MISSING_PERMISSIONS", Request("get_guild_export", by="user"), MAKE_ADMIN),
    rejects(
        "NO_FRIEND_REQUESTS",
        Request("create_relationship", by="member", user_id="{friend}"),
        Request("create_relationship"),
        Request("create_relationship", by="member", user_id="{user}"),
        Request("update_user_settings", {"friend_source_flags": {}}, by="friend"),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("delete_recent_messages", {"user_id": "{member}"}),
        "voice_text",
        deny(P.CONNECT, where="voice"),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("add_thread_member", channel_id="{thread}"),
        deny(P.SEND_MESSAGES_IN_THREADS),
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request(
            "dry_run_permissions",
            {"change": "give_role", "role_id": "{role}", "user_ids": ["{member}"]},
        ),
        change_roles(revoke=P.MANAGE_ROLES),
    ),
    rejects("MISSING_PERMISSIONS", Request("set_guild_mfa_level", by="user"), MAKE_ADMIN),
)
async def test_a_missing_permission_is_rejected(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("MISSING_PERMISSIONS", TIME_OUT, *PROMOTE_MEMBER),
    rejects(
        "MISSING_PERMISSIONS",
        Request(
            "answer_oauth2_request",
            {"authorize": True, **IN_GUILD},
            query={"client_id": "{bot}", "scope": "bot", "permissions": P.KICK_MEMBERS},
            by="user",
        ),
        raise_bot_role,
    ),
    rejects(
        "MISSING_PERMISSIONS", Request("delete_guild_integration", by="operator"), make_bot_owner
    ),
    rejects("MISSING_PERMISSIONS", Request("delete_guild_role"), RAISE_ROLE),
)
async def test_a_higher_rank_is_out_of_reach(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("MISSING_ACCESS", Request(COMMAND_RULES, by="other_bot", **OF_BOT)),
    rejects(
        "MISSING_ACCESS",
        Request("set_guild_application_command_permissions", {"permissions": []}, **OF_BOT),
        set_caller(bearer=BearerGrant(1, ("applications.commands.permissions.update",), 1 << 60)),
    ),
    rejects("MISSING_ACCESS", Request("list_guild_application_commands", by="member", **OF_BOT)),
    rejects("MISSING_ACCESS", Request("update_application_bot", by="member")),
    rejects(
        "UNKNOWN_APPLICATION",
        Request("create_interaction", CLICK | {"application_id": "{other_bot}"}),
    ),
    rejects(
        "MISSING_ACCESS",
        Request("create_interaction", CLICK, by="member"),
        SPONSOR,
        HIDE_CHANNEL,
    ),
    rejects(
        "INVALID_WEBHOOK_TOKEN",
        Request("get_original_webhook_message", **BY_INTERACTION),
        SPONSOR,
        HIDE_CHANNEL,
    ),
    rejects("UNKNOWN_MESSAGE", Request("get_webhook_message", **BY_INTERACTION)),
)
async def test_an_application_stays_within_its_own_rights(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    *(
        rejects("MFA_NEEDED", request, edit("guild", mfa_level=1), set_caller(mfa=False))
        for request in (
            Request("delete_message", message_id="{member_message}"),
            Request("delete_recent_messages", {"user_id": "{member}"}, given="member_message"),
            Request("create_channel_invite", {"role_ids": ["{role}"]}),
            Request("find_guild_members"),
            Request("update_guild_scheduled_event", guild_scheduled_event_id="{stage_event}"),
            Request("undo_my_actions", {"action_type": 22, "user_ids": ["{banned}"]}),
        )
    ),
    rejects(
        "MFA_NEEDED", Request("erase_moderator_action", by="owner"), edit("guild", mfa_level=1)
    ),
)
async def test_moderation_needs_a_second_factor_if_the_guild_says_so(
    scene: Scene, case: Case
) -> None:
    await case.check(scene)


@table(
    *(
        rejects(
            "THREAD_LOCKED",
            request,
            Request("update_channel", {"locked": True}, channel_id="{thread}"),
            change_roles(revoke=P.MANAGE_THREADS),
        )
        for request in (
            Request("create_message", channel_id="{thread}"),
            Request("update_message", **IN_THREAD),
            Request("create_pin", **IN_THREAD),
            Request("add_my_message_reaction", **IN_THREAD),
            Request("create_poll_vote", channel_id="{thread}", message_id="{thread_poll}"),
            Request("add_thread_member", channel_id="{thread}"),
            Request("execute_webhook", query={"thread_id": "{thread}"}),
            Request(
                "create_interaction",
                CLICK | {"channel_id": "{thread}", "message_id": "{thread_button}"},
            ),
            Request(
                "enter_thread",
                {"user_ids": [], "moderating": False},
                by="system",
                channel_id="{thread}",
            ),
        )
    ),
    rejects(
        "THREAD_ARCHIVED",
        Request("leave_thread", channel_id="{thread}"),
        Request("update_channel", {"archived": True}, channel_id="{thread}"),
    ),
)
async def test_a_closed_thread_is_read_only(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    *(
        rejects(
            "CANNOT_MESSAGE_USER",
            request,
            KICK,
            Request("update_user_settings", {"default_guilds_restricted": True}, by="member"),
        )
        for request in (
            Request("trigger_typing_indicator", channel_id="{dm}"),
            Request("schedule_message", LATER | {"channel_id": "{dm}"}),
            Request("ring_call", channel_id="{dm}", given="call"),
            Request("create_interaction", CLICK | {"channel_id": "{bot_dm}"}),
        )
    ),
    rejects(
        "CANNOT_MESSAGE_USER",
        Request("update_message", channel_id="{dm}", message_id="{dm_message}"),
        Request("create_relationship", {"type": 2}),
    ),
)
async def test_a_dm_needs_a_shared_guild_and_no_block(scene: Scene, case: Case) -> None:
    await case.check(scene)


async def test_an_invite_grants_no_role_that_outranks_its_creator(scene: Scene) -> None:
    await scene.run("role_invite", RAISE_ROLE)
    await scene.call("accept_invite", by="stranger", code="{role_invite.code}")
    assert (await scene.call("get_guild_member", user_id="{stranger}"))["roles"] == []


async def test_an_invite_works_after_its_role_is_deleted(scene: Scene) -> None:
    await scene.run("role_invite", Request("delete_guild_role"))
    await scene.call("accept_invite", by="stranger", code="{role_invite.code}")
    assert (await scene.call("get_guild_member", user_id="{stranger}"))["roles"] == []


async def test_emptying_the_raid_queue_spares_higher_ranks(scene: Scene) -> None:
    await scene.run(*PROMOTE_MEMBER, edit("members", "member", holds=Hold.QUEUE))
    assert await scene.call("decide_raid_queue") == {"user_ids": [], "waiting": 1}


async def test_moderators_cannot_unflag_themselves(scene: Scene) -> None:
    await scene.call("act_on_guild_members", {"action": "flag", "user_ids": ["{user}"]}, by="owner")
    outcome = await scene.call("act_on_guild_members", {"action": "unflag", "user_ids": ["{user}"]})
    assert outcome["done"] == []


async def test_a_bulk_action_stops_when_it_costs_the_permission(scene: Scene) -> None:
    give = Request("add_guild_member_role", user_id="{user}", by="owner")
    await scene.run(give, Request("add_guild_member_role"), change_roles(revoke=P.MANAGE_ROLES))
    await scene.run(edit("roles", "role", permissions=P.MANAGE_ROLES))
    body = {"action": "take_role", "role_id": "{role}", "user_ids": ["{user}", "{member}"]}
    assert (await scene.call("act_on_guild_members", body))["done"] == [str(await scene.id("user"))]


async def test_undoing_a_deletion_needs_the_permission_in_its_channel(scene: Scene) -> None:
    await scene.run("action", deny(P.MANAGE_MESSAGES))
    body = {"user_id": None, "action_ids": ["{action}"]}
    assert (await scene.call("undo_moderator_actions", body, by="user"))["undone"] == []


@pytest.mark.parametrize(
    ("who", "is_timed_out"), [("member", True), ("owner", False), ("stranger", False)]
)
async def test_automod_times_out_only_ordinary_members(
    scene: Scene, who: str, is_timed_out: bool
) -> None:
    body = {"user_id": await scene.id(who), "duration_s": 60, "options": {}}
    await scene.call("time_out_caught", body, by="system", **IN_GUILD)
    assert ("GUILD_MEMBER_UPDATE" in scene.app.take_events()) == is_timed_out


async def test_a_scheduled_file_needs_the_permission_when_it_is_sent(scene: Scene) -> None:
    await scene.call("schedule_message", LATER | UPLOAD)
    await scene.run(deny(P.ATTACH_FILES))
    scene.app.clock.seconds += (
        datetime.fromisoformat(LATER["scheduled_at"]).timestamp() - scene.app.clock.wall()
    )
    await send_due_messages(scene.runtime)
    assert await scene.call("list_messages") == []
    assert "50013" in json.dumps(await scene.call("list_scheduled_messages"))


@pytest.mark.parametrize(
    ("old", "new", "revoked"), [(20, 1, 0), (1, 20, 0), (1, 1, P.MANAGE_ROLES)]
)
async def test_undoing_a_role_change_needs_rank_and_permission(
    scene: Scene, old: int, new: int, revoked: int
) -> None:
    await scene.run(edit("roles", "role", position=new), change_roles(revoke=revoked))
    aggregate = await scene.aggregate()
    scope = GuildScope(scene.runtime, aggregate, scene.app.principals[await scene.id("user")], {})
    scope.authorize()
    role = aggregate.snapshot.roles[await scene.id("role")]
    step = UndoStep(scope, await create_draft(scope, []), None, None, overwrite=True)
    assert not revert_roles._can_manage(step, replace(role, position=old))


@pytest.mark.parametrize("denied", [0, P.VIEW_CHANNEL])
async def test_idle_users_move_only_to_an_afk_channel_that_they_see(
    scene: Scene, denied: int
) -> None:
    afk = edit("guild", afk_channel_id=await scene.id("voice"))
    await scene.run("on_stage", afk, deny(denied, where="voice"))
    await scene.call("move_to_afk", by="system", home_id="{guild}", user_id="{user}")
    assert ("VOICE_STATE_UPDATE" in scene.app.take_events()) == (not denied)


async def test_moderators_start_threads_despite_slow_mode(scene: Scene) -> None:
    await scene.run(
        edit("channels", "channel", rate_limit_per_user=60), "thread", Request("create_thread")
    )
    assert len((await scene.call("get_active_guild_threads"))["threads"]) == 2


async def test_a_worker_stores_no_file_that_the_caller_may_not_attach(scene: Scene) -> None:
    await scene.run(deny(P.ATTACH_FILES))
    caller, params = (
        scene.app.principals[await scene.id("user")],
        {"channel_id": await scene.id("channel")},
    )
    with scene.patch.context() as patch:
        patch.setattr(scene.runtime, "placement", Mock(leader_for=lambda _: AsyncMock()))
        with pytest.raises(ApiError, match="50013"):
            await dispatch_operation(
                scene.runtime,
                OPERATIONS["create_message"],
                caller,
                params,
                read=lambda check: check(P.ATTACH_FILES),
            )


async def test_a_webhook_request_offers_only_guilds_with_a_usable_channel(scene: Scene) -> None:
    query = {"client_id": "{bot}", "scope": "webhook.incoming", "response_type": "code"}
    await hides(
        "{guild}",
        Request("get_oauth2_request", query=query, given="channel"),
        deny(P.MANAGE_WEBHOOKS),
    ).check(scene)


PENDING_PRUNE = {"id": 1, "reason": None, "days": 7, "role_ids": [], "member_ids": []}


@pytest.mark.parametrize("revoked", [P.KICK_MEMBERS, P.MANAGE_GUILD])
async def test_a_resumed_prune_needs_its_moderators_permissions(scene: Scene, revoked: int) -> None:
    resume = Request("resume_prune", PENDING_PRUNE | {"user_id": "{user}"}, by="system", **IN_GUILD)
    await rejects("MISSING_PERMISSIONS", resume, change_roles(revoke=revoked)).check(scene)
