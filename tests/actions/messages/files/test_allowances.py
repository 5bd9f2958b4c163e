"""A person's bots, webhooks and images share one allowance."""

from collections.abc import Awaitable

import pytest

from hearth.actions.messages.files import quotas
from hearth.actions.messages.files.attachments import charge_upload_quota
from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S
from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.core.errors import BODY_TOO_LARGE, ApiError
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import announce_upload, post, put_upload, uploaded_file
from tests.support.actions.commands import BOT, add_bots
from tests.support.actions.emojis import IMAGE, PNG, make
from tests.support.actions.sanctions import set_everyone_permissions
from tests.support.actions.webhooks import Hook
from tests.support.contract.blobs import pieces


def allow(app: AppHarness, size: int) -> None:
    for runtime in (app.entry, *app.leaders):
        runtime.settings.media = MediaLimits(user_bytes=size)


async def assert_refused(call: Awaitable[object]) -> None:
    with pytest.raises(ApiError) as caught:
        await call
    assert caught.value.error is BODY_TOO_LARGE


async def send_by_webhook(app: AppHarness, creator_id: int) -> int:
    """Send five bytes through a new webhook, and return its ID."""
    app.take_events()
    hook = await Hook.make(app, creator_id)
    await hook.call("execute_webhook", uploads=[await uploaded_file(app)])
    return hook.id


@pytest.mark.parametrize("is_older", [False, True], ids=["new", "sent without a limit"])
async def test_bots_and_webhooks_share_their_persons_allowance(
    app: AppHarness, is_older: bool
) -> None:
    await add_bots(app)
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS | P.MANAGE_WEBHOOKS)
    allow(app, 0 if is_older else 20)
    await put_upload(app.entry, await announce_upload(app, ANN), pieces(b"hello"))
    await post(app, await uploaded_file(app), who=BOT)
    await send_by_webhook(app, ANN)
    await send_by_webhook(app, BOT)
    allow(app, 20)
    for who in (ANN, BOT):
        await assert_refused(post(app, await uploaded_file(app, data=b"1"), who=who))
        await assert_refused(send_by_webhook(app, who))
    await post(app, await uploaded_file(app), who=BOB)
    assert await app.leader.metadata.user_file_bytes(BOB) == 5


async def test_the_files_of_a_deleted_webhook_still_count(app: AppHarness) -> None:
    allow(app, 9)
    webhook_id = await send_by_webhook(app, ANN)
    await app.call("delete_webhook", ANN, webhook_id=webhook_id)
    await assert_refused(send_by_webhook(app, ANN))


async def test_images_count_against_their_uploader(app: AppHarness) -> None:
    allow(app, 2 * len(PNG))
    emoji = await make(app)
    for _ in range(2):  # The second icon replaces the first.
        await app.call("update_guild", ANN, {"icon": IMAGE}, guild_id=GUILD)
    await assert_refused(app.call("update_guild", ANN, {"banner": IMAGE}, guild_id=GUILD))
    await assert_refused(make(app))
    await assert_refused(post(app, await uploaded_file(app), who=ANN))
    await app.call("delete_guild_emoji", ANN, guild_id=GUILD, emoji_id=int(emoji["id"]))
    await post(app, await uploaded_file(app), who=ANN)


async def test_files_count_while_a_moderator_can_restore_them(app: AppHarness) -> None:
    allow(app, 9)
    await post(app, await uploaded_file(app), who=BOB)
    (message,) = await app.call("list_messages", ANN, channel_id=TEXT)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=int(message["id"]))
    await assert_refused(post(app, await uploaded_file(app), who=BOB))
    app.clock.seconds += app.leader.settings.keep_deleted_s + 1
    await app.run_job(erase_expired)
    assert await app.leader.metadata.user_file_bytes(BOB) == 0


async def test_files_that_nothing_refers_to_count_until_they_are_gone(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def max_recent_bytes(_: object) -> int:
        return 2 * len(PNG)

    await add_bots(app)
    monkeypatch.setattr(quotas, "max_recent_bytes", max_recent_bytes)
    await app.call("update_guild", ANN, {"icon": IMAGE}, guild_id=GUILD)
    app.clock.seconds += quotas.HOUR_S
    await app.call("update_guild", ANN, {"icon": IMAGE}, guild_id=GUILD)
    app.clock.seconds += BLOB_GRACE_S
    with pytest.raises(ApiError) as caught:
        await quotas.charge_recent_bytes(app.leader, BOT, 1)
    assert caught.value.error.status == 429
    await charge_upload_quota(app.entry, BOB, 2 * len(PNG))
    with pytest.raises(ApiError):
        await charge_upload_quota(app.entry, BOB, 1)
    app.clock.seconds += quotas.HOUR_S
    await quotas.charge_recent_bytes(app.leader, BOT, len(PNG))
