"""The first channel of an old Discord guild has the guild's ID, but is not a DM."""

import pytest

from hearth.actions.messages.consumers import unread
from hearth.core.ids import MAX_ID
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.default_channel import add_default_channel


@pytest.fixture
async def message_id(app: AppHarness) -> int:
    await add_default_channel(app)
    return int((await app.call("create_message", BOB, {"content": "hi"}, channel_id=GUILD))["id"])


@pytest.mark.usefixtures("message_id")
async def test_a_purge_reaches_it_while_it_is_deleted(app: AppHarness) -> None:
    await app.call("delete_channel", ANN, channel_id=GUILD)
    await operate(app, "delete_user", "bob", purge=True)
    assert await app.log.page(GUILD, 10) == []


@pytest.mark.usefixtures("message_id")
async def test_only_real_mentions_count(app: AppHarness) -> None:
    await app.call("create_message", ANN, {"content": "@everyone"}, channel_id=GUILD)
    await app.run_job(unread.step)
    await app.leader.metadata.trim_mentions(MAX_ID, 0)
    assert await app.call("get_mention_count", CAT, channel_id=GUILD) == {"mention_count": 1}


async def test_saved_messages_link_to_the_guild(app: AppHarness, message_id: int) -> None:
    saved = await app.call("save_message", CAT, channel_id=GUILD, message_id=message_id)
    assert saved["save_data"]["guild_id"] == str(GUILD)


async def test_operators_read_it_as_a_guild_channel(app: AppHarness, message_id: int) -> None:
    await run_admin(app, "read_guild_messages", channel=GUILD)
    await run_admin(app, "show_message", channel=GUILD, message=message_id)
    assert {entry.action for entry in await app.leader.metadata.operator_log(2)} == {
        "read_messages"
    }
