"""Access to messages: one rule for every operation and event, in every kind of channel."""

from collections.abc import Mapping
from typing import Any

import pytest

from hearth.core.errors import MISSING_ACCESS
from hearth.core.events.base import EVENTS
from hearth.core.guilds.channels import ChannelType
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from hearth.runtime.scopes import MessageScope
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness

ABOUT_MESSAGES = ("/messages", "/pins", "/attachments", "/typing")
"""Parts of paths below a channel that lead to its messages."""

FORMS: Mapping[str, dict[str, Any]] = {
    "create_message": {"content": "hello"},
    "update_message": {"content": "hello"},
    "create_roster": {"roster": "x"},
    "create_thread": {"name": "x"},
    "create_thread_from_message": {"name": "x"},
    "bulk_delete_messages": {"messages": ["1", "2"]},
    "move_messages": {"messages": ["1"], "channel_id": "1"},
    "create_attachments": {"files": [{"filename": "a", "file_size": 1}]},
    "set_post_answer": {"message_id": "1"},
    "create_gif_upload": {"src": ""},
    "check_scheduled": {"channel_id": "1", "scheduled_at": "2100-01-01T00:00:00Z", "content": "x"},
    "post_scheduled": {
        "id": 1,
        "user_id": BOB,
        "channel_id": 1,
        "content": "hello",
        "due_at_ms": 1,
    },
    "post_greeting_dm": {"user_id": 1, "content": "hello", "step_id": 1},
    "put_role_menu": {"options": [{"role_id": "1"}]},
    "contact_moderators": {"name": "x", "content": "x"},
    "put_page": {"role_ids": []},
    "pick_menu_role": {"role_id": 1, "is_wanted": True},
    "create_poll_vote": {"answer_ids": [1]},
    "follow_channel": {"webhook_channel_id": "1"},
    "report_message": {"category": "spam"},
    "show_saved": {"message_ids": [1]},
    "start_interaction": {
        "type": 2,
        "application_id": 1,
        "channel_id": 1,
        "data": {"id": 1, "version": 1},
    },
    "show_mentions": {"message_ids": [1], "roles": True, "everyone": True},
}
"""Valid bodies of the operations that have a required field."""

OPERATIONS_ON_MESSAGES = sorted(
    name for name, each in OPERATIONS.items() if issubclass(each.scope, MessageScope)
)


def test_every_operation_on_messages_has_the_scope_that_checks_access() -> None:
    expected = {
        name
        for name, item in OPERATIONS.items()
        if item.path.startswith("/channels/") and any(part in item.path for part in ABOUT_MESSAGES)
    }
    assert len(expected) > 20
    assert expected <= {*OPERATIONS_ON_MESSAGES}


def test_every_event_about_messages_goes_to_those_with_access() -> None:
    own = {"MESSAGE_ACK", "MESSAGE_REMINDER_DUE"}
    expected = {name for name in EVENTS if name.startswith("MESSAGE_")} - own
    expected |= {"CHANNEL_PINS_UPDATE", "TYPING_START", "MESSAGES_RESTORE"}
    expected |= {"AUTO_MODERATION_ACTION_EXECUTION", "POST_SUMMARY_UPDATE"}
    assert {name for name, kind in EVENTS.items() if kind.to == "messages"} == expected


async def voice_channel(app: AppHarness, kind: int, *, deny: int) -> int:
    """Create a channel that denies `deny` to everyone. Ann owns the guild and keeps access."""
    body = {
        "name": "lounge",
        "type": kind,
        "permission_overwrites": [{"id": str(GUILD), "type": 0, "deny": str(deny)}],
    }
    created = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
    app.take_events()
    return int(created["id"])


@pytest.mark.parametrize("name", OPERATIONS_ON_MESSAGES)
async def test_no_operation_on_messages_works_without_connect(app: AppHarness, name: str) -> None:
    operation = OPERATIONS[name]
    params: dict[str, int | str] = dict.fromkeys(operation.parameters, 1)
    if "emoji_name" in params:
        params["emoji_name"] = "👍"
    for kind in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
        params["channel_id"] = await voice_channel(app, kind, deny=P.CONNECT)
        extra: dict[str, Any] = {**params}
        await app.expect_error(MISSING_ACCESS, name, BOB, FORMS.get(name), **extra)


@pytest.mark.parametrize(
    ("kind", "deny", "allowed"),
    [
        (ChannelType.GUILD_TEXT, 0, True),
        (ChannelType.GUILD_TEXT, P.CONNECT, True),
        (ChannelType.GUILD_TEXT, P.VIEW_CHANNEL, False),
        (ChannelType.GUILD_VOICE, 0, True),
        (ChannelType.GUILD_VOICE, P.CONNECT, False),
        (ChannelType.GUILD_VOICE, P.VIEW_CHANNEL, False),
        (ChannelType.GUILD_STAGE_VOICE, 0, True),
        (ChannelType.GUILD_STAGE_VOICE, P.CONNECT, False),
    ],
)
async def test_which_permissions_open_the_messages_of_a_channel(
    app: AppHarness, kind: int, deny: int, allowed: bool
) -> None:
    channel_id = await voice_channel(app, kind, deny=deny)
    if not allowed:
        await app.expect_error(MISSING_ACCESS, "list_messages", BOB, channel_id=channel_id)
        return
    await app.call("create_message", BOB, {"content": "hello"}, channel_id=channel_id)
    assert len(await app.call("list_messages", BOB, channel_id=channel_id)) == 1


async def test_a_timeout_does_not_close_the_messages_of_a_voice_channel(app: AppHarness) -> None:
    channel_id = await voice_channel(app, ChannelType.GUILD_VOICE, deny=0)
    await app.call("create_message", ANN, {"content": "hello"}, channel_id=channel_id)
    body = {"communication_disabled_until": "2027-01-20T00:00:00+00:00"}
    await app.call("update_guild_member", ANN, body, guild_id=GUILD, user_id=BOB)
    assert len(await app.call("list_messages", BOB, channel_id=channel_id)) == 1
