"""Each scope and internal operation admits only its kinds of callers."""

from typing import Any
from unittest.mock import AsyncMock

import pytest

from hearth.actions.community.scheduled_events.calendars import CalendarScope
from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.core.operations import ANONYMOUS, OPERATIONS, OPERATOR, SYSTEM, Principal
from hearth.core.permissions import P
from hearth.core.users.auth.models import DELETED
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.scopes import PublicScope
from tests.support.actions.guards import (
    MAKE_ADMIN,
    Case,
    Scene,
    configure,
    edit,
    rejects,
    set_account,
    table,
)
from tests.support.samples.components import button, row
from tests.support.sweeps.recipes import (
    IN_GUILD,
    OF_BOT,
)
from tests.support.sweeps.requests import Request

ADMITTED = {
    "user": "HumanScope InteractionCreateScope RelationshipScope InviteeScope NonMemberScope"
    " ClaimantScope GuildOwnerScope ConsoleScope ConsoleProofScope",
    "bot": "BotScope",
    "user bot": "UserScope GuildVisitorScope ApplicantScope",
    "user system": "ApplicationOwnerScope",
    "user bot system": "ApplicationScope GuildApplicationScope",
    "user operator system": "CommandManagerScope",
    "user bot operator system": "GuildScope ChannelScope MessageScope InviteScope"
    " InviteManagerScope LeaveGuildScope MessageReportScope ModeratorScope WebhookScope",
    "operator": "OperatorScope OperatorGuildScope",
    "system": "SystemScope SystemUserScope SystemAggregateScope GuildLeaderScope CopyScope"
    " NodeScope FeedScope SystemGuildScope",
    "": "BearerScope ArchiveScope ConversationScope",  # The channel is neither public nor a DM.
}
"""The scopes that admit each set of callers. The user owns the guild and the bot."""

SYSTEM_ONLY = (
    "enable_expressions", "resume_automod_action", "resume_bulk_deletion", "resume_prune",
    "archive_idle_threads", "delete_guild_messages_of", "delete_messages_of", "enter_thread",
    "announce_retention_rules", "cancel_retention_rules", "run_ban_sweeps",
    "erase_actions", "erase_deletions", "expire_messages", "expire_thread", "finish_restoring",
    "finish_restoring_threads", "judge_newcomers", "list_role_member_ids", "show_user",
    "erase_action_batch", "refresh_members", "restore_members", "resume_undo",
    "resume_queue_decision", "delete_abandoned_channel",
    "summarize_missed", "sweep_authors", "sweep_banned", "sweep_thread", "time_out_caught",
)  # fmt: skip
"""Operations whose scope admits members, but that only jobs may call."""

NODE = {"id": "a", "name": "a", "address": ["localhost", 1], "region": "a"}
TIMEOUT = {"communication_disabled_until": "2100-01-01T00:00:00Z"}


async def test_each_scope_admits_only_its_callers(scene: Scene) -> None:
    runtime, user_id, bot_id = scene.runtime, await scene.id("user"), await scene.id("bot")
    params: dict[str, Any] = {
        f"{kind}_id": await scene.id(kind) for kind in ("guild", "channel", "webhook")
    }
    params |= {
        "home_id": params["guild_id"],
        "application_id": bot_id,
        "user_id": user_id,
        "code": (await scene.get("invite"))["code"],
    }
    await scene.run(MAKE_ADMIN, edit("guild", owner_id=user_id), set_account("user", operator=True))
    callers = scene.app.principals[user_id], Principal(kind="bot", user_id=bot_id), OPERATOR, SYSTEM

    async def error_for(scope: Any, caller: Principal) -> errors.ErrorSpec | None:
        try:
            if scope.__name__.startswith("Console"):
                await scope.locate(runtime, caller, params)
            scope(runtime, await scene.aggregate(), caller, params).authorize()
        except ApiError as exc:
            return exc.error
        return None

    admitted = {}
    for scope in {op.scope for op in OPERATIONS.values() if not issubclass(op.scope, PublicScope)}:
        if scope is CalendarScope:
            continue  # Its address is the credential. See `test_calendars.py`.
        assert await error_for(scope, ANONYMOUS) is errors.UNAUTHORIZED, scope
        admitted[scope.__name__] = [c.kind for c in callers if not await error_for(scope, c)]
    assert admitted == {
        name: kinds.split() for kinds, names in ADMITTED.items() for name in names.split()
    }


async def test_only_the_server_calls_the_operations_of_jobs(scene: Scene) -> None:
    thread_id = await scene.id("thread")
    params = {"guild_id": await scene.id("guild"), "channel_id": thread_id, "place_id": thread_id}
    for name in SYSTEM_ONLY:
        for caller in (OPERATOR, Principal(kind="user", user_id=await scene.id("owner"))):
            with pytest.raises(ApiError, match="Unauthorized"):
                await dispatch_operation(scene.runtime, OPERATIONS[name], caller, params)


async def test_nobody_has_permissions_outside_a_guild(scene: Scene) -> None:
    scope = PublicScope(scene.runtime, scene.runtime.null_aggregate, ANONYMOUS, {})
    with pytest.raises(ApiError, match="50013"):
        scope.require(P.ATTACH_FILES)


@table(
    rejects("USERS_ONLY", Request("subscribe_guild", IN_GUILD, by="bot", **IN_GUILD)),
    rejects("USERS_ONLY", Request("list_reports", by="bot"), MAKE_ADMIN),
    rejects(
        "USERS_ONLY",
        Request(
            "install_application",
            OF_BOT | {"scopes": ["bot"], "permissions": 0},
            by="bot",
            **IN_GUILD,
        ),
        MAKE_ADMIN,
    ),
    rejects("MISSING_ACCESS", Request("dry_run_auto_moderation_rule", by="bot"), MAKE_ADMIN),
    rejects(
        "MISSING_ACCESS",
        Request("request_voice_state", {"channel_id": "{voice}"}, by="operator", **IN_GUILD),
    ),
    rejects(
        "GUILD_CREATION_RESTRICTED",
        Request("create_my_guild", {"name": "Made"}),
        configure("settings.guild_creators", "operators"),
        set_account("user", operator=False),
    ),
    rejects("INVALID_GUILD", Request("leave_guild", by="operator")),
    rejects("USERS_ONLY", Request("create_poll_vote", by="operator", message_id="{poll}")),
    rejects("UNAUTHORIZED", Request("hear_voice_node", NODE, by="system")),
    rejects(
        "CANNOT_TIME_OUT",
        Request("update_guild_member", TIMEOUT, by="operator", user_id="{owner}"),
        configure("guilds.members:MAX_TIMEOUT_MS", 1 << 60),
    ),
    rejects("UNKNOWN_MEMBER", Request("update_my_nick", by="operator")),
    rejects(
        "UNAUTHORIZED",
        Request("check_voice", by="anonymous"),
        configure("settings.guests_check_voice", False),
    ),
    rejects(
        "COMPONENT_SENDER_NOT_ALLOWED", Request("update_message", {"components": [row(button())]})
    ),
    rejects(
        "UNKNOWN_GIF",
        Request("create_gif_upload", by="bot"),
        configure("messages.gifs.picker:_media_file", AsyncMock(return_value=object())),
    ),
)
async def test_the_wrong_kind_of_caller_is_rejected(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects(
        "INVALID_ACCOUNT_TYPE", Request("create_bot_for", {"username": "made", "owner": "{bot}"})
    ),
    rejects(
        "INVALID_ACCOUNT_TYPE",
        Request("recover_user", {"user": "{bot}", "remove": {"passkeys": True}}),
    ),
    rejects("INVALID_ACCOUNT_TYPE", Request("create_reset_link", {"user": "{bot}"})),
    rejects("INVALID_ACCOUNT_TYPE", Request("reset_bot_token", {"user": "{user}"})),
    *(
        rejects("UNKNOWN_USER", request, set_account("stranger", disabled=DELETED))
        for request in (
            Request("create_bot_for", {"username": "made", "owner": "{stranger}"}),
            Request("create_guild", {"name": "Made", "owner": "{stranger}"}),
        )
    ),
    *(
        rejects("ACCOUNT_DISABLED", request, set_account("stranger", disabled=DELETED))
        for request in (
            Request("add_operator", {"user": "{stranger}"}),
            Request("restore_user", {"user": "{stranger}"}),
        )
    ),
)
async def test_the_operator_cannot_use_the_wrong_kind_of_account(scene: Scene, case: Case) -> None:
    await case.check(scene)
