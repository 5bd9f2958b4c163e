"""Encrypted calls against undo and DM privacy."""

from hearth.actions.voice.encryption import notify_bot_owner
from hearth.core.permissions import ALL_PERMISSIONS, P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.calls import dm
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.sanctions import sanction, set_everyone_permissions
from tests.support.actions.undo import undo


async def test_a_revert_restores_required_encryption(app: AppHarness) -> None:
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    form = {"name": "Vault", "type": 2, "voice_encryption": "required"}
    room = int((await app.call("create_guild_channel", ANN, form, guild_id=GUILD))["id"])
    await app.call("update_channel", CAT, {"voice_encryption": "off"}, channel_id=room)
    await app.call("delete_channel", CAT, channel_id=room)
    assert (await undo(app))["left"] == []
    assert (await app.snapshot()).channels[room].voice_encryption == "required"


async def test_a_notice_obeys_the_bot_owners_privacy(app: AppHarness) -> None:
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    await create_application(app, owner_id=BOB)
    await add_bot(app, BOB, 0)
    await sanction(app, "own privacy")
    await notify_bot_owner(app.leader, APP, TEXT, "unsupported")
    for user, count in ((BOB, 0), (ANN, 1)):
        assert (
            len(await app.call("list_messages", user, channel_id=await dm(app, user, APP))) == count
        )
