"""Shorthands for the tests of retention."""

from typing import Any

import msgspec

from hearth.actions.messages.consumers import attachments
from hearth.actions.messages.render import decode_messages
from hearth.actions.moderation.retention.enforcement import advance_clocks, delete_expired
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.serialization import decode
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file

DAY_S = 86_400
OFF = {"message_days": None, "file_days": None}


async def set_rule(app: AppHarness, target: int, **limits: Any) -> None:
    """Set the rule of the server (0), the guild or a channel."""
    if target == GUILD:
        await app.call("set_guild_retention", ANN, OFF | limits, guild_id=GUILD)
    elif target:
        await app.call("set_channel_retention", ANN, OFF | limits, channel_id=target)
    else:
        operation = OPERATIONS["set_server_retention"]
        form = decode(operation.body, msgspec.json.encode(OFF | limits))
        await dispatch_operation(app.entry, operation, OPERATOR, {}, form)


async def run_for(app: AppHarness, days: float) -> None:
    await app.run_job(attachments.step)
    await app.run_job(advance_clocks)
    app.clock.seconds += days * DAY_S + 1
    await app.run_job(advance_clocks)
    await app.run_job(delete_expired)


async def post(app: AppHarness, text: str, channel_id: int = TEXT, file: bytes = b"") -> int:
    app.clock.seconds += 3
    uploads = [await uploaded_file(app, data=file)] if file else []
    body = {"content": text}
    sent = await app.call("create_message", ANN, body, channel_id=channel_id, uploads=uploads)
    return int(sent["id"])


async def texts(app: AppHarness, channel_id: int = TEXT) -> list[str]:
    page = decode_messages(await app.log.page(channel_id, 100))
    return [message.content for message in reversed(page) if message.content]


async def pending(app: AppHarness) -> int | None:
    """Return how many messages the owner is warned of, or None without a grace period."""
    if "pending_at" not in await app.call("get_guild_retention", ANN, guild_id=GUILD):
        return None
    return (await app.call("get_pending_retention", ANN, guild_id=GUILD))["messages"]
