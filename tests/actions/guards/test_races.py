"""An operation checks again after it has waited, because access can end at any `await`."""

from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from msgspec.structs import replace

from hearth.actions.messages.previews.unfurl import LinkUnfurler
from hearth.core import errors
from hearth.core.messages.models import Message
from hearth.core.permissions import P
from hearth.core.ports.errors import ConflictError
from hearth.runtime.partitions import NotLeaderError
from tests.support.actions.console import ConsoleClient
from tests.support.actions.guards import (
    CLICK_BUTTON,
    DELETE_BOT,
    DELETE_CHANNEL,
    DELETE_GUILD,
    HIDE_CHANNEL,
    KICK,
    UNKNOWN,
    Case,
    Scene,
    before,
    change_roles,
    configure,
    deny,
    edit,
    fail,
    rejects,
    set_account,
    table,
)
from tests.support.sweeps.recipes import (
    BY_INTERACTION,
    INTERACTION,
    OF_BOT,
)
from tests.support.sweeps.requests import Request
from tests.support.sweeps.samples import RUN, UPLOAD

NO_HISTORY = deny(P.READ_MESSAGE_HISTORY)
RUN_COMMAND = Request("create_interaction", INTERACTION | {"type": 2, "data": RUN})
SHOW_GUILD = Request("show_guild", {"guild": "{guild}"})
FORUM_WEBHOOK = {"webhook_id": "{forum_webhook}", "webhook_token": "{forum_webhook.token}"}
CATCH_UP = "messages.search:prepare_search"
LOAD = "hearth.runtime.dispatch:_load_aggregate"
EPHEMERAL = BY_INTERACTION | {"message_id": "{ephemeral}"}


async def reuse_invite_code(scene: Scene) -> None:
    """Give the invite's code to an invite of another guild."""
    invite = await scene.runtime.metadata.invite((await scene.get("invite"))["code"])
    assert invite is not None
    other = scene.fork({"guild"})
    place = {"guild_id": await other.id("guild"), "channel_id": await other.id("channel")}
    await scene.runtime.write([], [invite])
    await scene.runtime.write([replace(invite, **place)])
    scene.app.commits.clear()


@table(
    rejects(
        "MISSING_ACCESS",
        CLICK_BUTTON,
        before("bots.interactions.create:_appears_offline", HIDE_CHANNEL),
    ),
    rejects("MISSING_ACCESS", RUN_COMMAND, before("metadata.get_command", HIDE_CHANNEL)),
    rejects(
        "MISSING_PERMISSIONS", Request("create_pin"), before("log.preload", deny(P.PIN_MESSAGES))
    ),
    rejects(
        "MISSING_PERMISSIONS",
        Request("channel_search", given="indexed"),
        before(CATCH_UP, NO_HISTORY),
    ),
    rejects("MISSING_ACCESS", Request("guild_search", given="indexed"), before(CATCH_UP, KICK)),
    rejects(
        "MISSING_ACCESS",
        Request("get_active_guild_threads"),
        before("threads.lists:catch_up", KICK),
    ),
    rejects(
        "INVALID_WEBHOOK_TOKEN",
        Request("execute_webhook", {"avatar_url": "http://localhost/a.png"}),
        before("webhooks.execute:resolve_avatar_url", Request("replace_webhook_token")),
    ),
    rejects("UNAUTHORIZED", Request("create_application", {"name": "Made"}), Request("logout")),
    rejects("UNAUTHORIZED", Request("create_voice_remote_code"), Request("logout")),
    rejects(
        "THREAD_LOCKED",
        Request(
            "create_message",
            {"message_reference": {"message_id": "{reply}"}},
            channel_id="{thread}",
        ),
        change_roles(revoke=P.MANAGE_THREADS),
        before(
            "log.preload",
            Request("update_channel", {"locked": True}, by="owner", channel_id="{thread}"),
        ),
    ),
)
async def test_access_that_ends_during_a_call_is_noticed(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects(
        "UNKNOWN_CHANNEL",
        Request("execute_webhook", {"thread_name": "x"}, **FORUM_WEBHOOK),
        before(
            "webhooks.execute:dispatch",
            Request("update_webhook", {"channel_id": "{channel}"}, webhook_id="{forum_webhook}"),
        ),
    ),
    rejects(
        "UNKNOWN_CHANNEL",
        Request(
            "summarize_missed",
            {"user_id": "{user}", "message_ids": ["{message}"]},
            by="system",
            channel_id="{channel}",
        ),
        before("log.preload", DELETE_CHANNEL),
    ),
    rejects(
        "UNKNOWN_CHANNEL",
        Request("create_message", channel_id="{thread}"),
        before(
            "messages.create:prepare_thread_for_message",
            Request("delete_channel", channel_id="{thread}"),
        ),
    ),
    rejects(
        "UNKNOWN_GUILD_TEMPLATE",
        Request("get_guild_template", code="{template.code}"),
        before("load_aggregate", DELETE_GUILD),
    ),
    rejects("UNKNOWN_INVITE", Request("invite_resolve"), before("load_aggregate", DELETE_GUILD)),
    rejects("UNKNOWN_INVITE", Request("accept_invite", by="stranger"), before(LOAD, DELETE_GUILD)),
    rejects(
        "UNKNOWN_INVITE", Request("accept_invite", by="stranger"), before(LOAD, reuse_invite_code)
    ),
    rejects("UNKNOWN_INVITE", Request("invite_revoke"), before(LOAD, Request("invite_revoke"))),
    rejects("UNKNOWN_INVITE", Request("invite_revoke"), before(LOAD, reuse_invite_code)),
    rejects(
        "UNKNOWN_VOICE_STATE",
        Request("get_voice_state", user_id="{talker}"),
        edit("voice_states", "talker", channel_id=int(UNKNOWN)),
    ),
    rejects(
        "ATTACHMENT_NOT_FOUND",
        Request("create_message", UPLOAD),
        before("messages.files.attachments:store_files", Request("create_message", UPLOAD)),
    ),
    rejects(
        "UNKNOWN_INVITE", Request("get_invite_target_users"), before(LOAD, Request("invite_revoke"))
    ),
    rejects("UNKNOWN_APPLICATION", Request("get_application", **OF_BOT), before(LOAD, DELETE_BOT)),
    rejects(
        "UNKNOWN_CHANNEL",
        Request("get_original_webhook_message", **BY_INTERACTION),
        before(LOAD, DELETE_CHANNEL),
    ),
    rejects("UNKNOWN_GUILD", SHOW_GUILD, before("load_aggregate", DELETE_GUILD)),
    rejects("UNKNOWN_GUILD", SHOW_GUILD, before("metadata.guilds_after", DELETE_GUILD)),
    rejects(
        "UNKNOWN_GUILD", SHOW_GUILD, "owned_guild", before("metadata.guilds_after", DELETE_GUILD)
    ),
    rejects(
        "UNKNOWN_GUILD",
        Request("export_guild", {"guild": "{guild}"}),
        before("imports.export_writer:write_guild_export", DELETE_GUILD),
    ),
    rejects("UNKNOWN_MESSAGE", Request("create_pin"), before("append", Request("delete_message"))),
    rejects(
        "UNKNOWN_MESSAGE",
        Request("update_webhook_message", **EPHEMERAL),
        before(
            "bots.interactions.responses:edit_response",
            Request("delete_webhook_message", **EPHEMERAL),
        ),
    ),
    rejects("UNKNOWN_INVITE", Request("invite_resolve"), before("load_aggregate", DELETE_CHANNEL)),
    rejects(
        "NOT_INVITED",
        Request("accept_invite", by="stranger", code="{targeted_invite.code}"),
        configure("metadata.invite_targets", AsyncMock(return_value=None)),
    ),
    rejects(
        "INVALID_RECIPIENTS",
        Request("create_dm", {"recipient_id": "{member}"}),
        fail("save", ConflictError("The recipient is gone.")),
    ),
)
async def test_an_object_that_disappears_during_a_call_is_unknown(scene: Scene, case: Case) -> None:
    await case.check(scene)


@pytest.mark.parametrize("change", ["deleted channel", "new leader"])
async def test_a_late_preview_is_not_attached(scene: Scene, change: str) -> None:
    message = Message(
        id=await scene.id("message"),
        channel_id=await scene.id("channel"),
        author_id=await scene.id("user"),
        type=0,
        content="",
    )
    update = LinkUnfurler(scene.runtime, None)._update_message
    if change == "new leader":
        await scene.run(configure("require_led", Mock(side_effect=NotLeaderError(1))))
        with pytest.raises(NotLeaderError):
            await update(message, [], {})
    else:
        await scene.run(before("load_aggregate", DELETE_CHANNEL))
        with pytest.raises(errors.ApiError, match="Unknown Channel"):
            await update(message, [], {})


async def test_a_console_call_notices_a_removed_operator(scene: Scene) -> None:
    await scene.run(set_account("user", operator=True))
    console = await ConsoleClient.of(scene.app, (await scene.get("user"))["token"])
    await scene.run(before("console.routes:require_active_session", set_account("user")))
    await console.expect_error(errors.NOT_AN_OPERATOR, "list_alerts")


async def test_a_repeated_grant_does_not_return_a_deleted_webhook(scene: Scene) -> None:
    user_id, webhook = await scene.id("user"), await scene.get("webhook")
    call = "create_incoming_webhook", user_id, {"webhook_id": int(webhook["id"])}
    finished: dict[str, Any] = {"channel_id": await scene.id("channel"), "outbox_id": int(UNKNOWN)}
    assert (await scene.app.call(*call, **finished))["id"] == webhook["id"]
    await scene.run(Request("delete_webhook"))
    await scene.app.expect_error(errors.UNKNOWN_WEBHOOK, *call, **finished)
