"""Tells a bot's owner why the bot is not heard in an end-to-end encrypted call."""

import logging

from hearth.actions.messages.create import create_message
from hearth.actions.messages.dms import create_dm
from hearth.core.errors import ApiError
from hearth.core.messages.dms.models import DmCreateForm
from hearth.core.messages.models import MessageCreateForm
from hearth.core.operations import Principal
from hearth.core.voice.encryption import EncryptionProblem
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


# On a crash: only state in memory is lost.
async def notify_bot_owner(
    runtime: Runtime, user_id: int, channel_id: int, problem: EncryptionProblem
) -> None:
    """Send a DM from a bot to its owner. If that is denied, try the guild's owner instead."""
    if (application := await runtime.applications.find(user_id)) is None:
        return
    recipient_ids = [application.owner_id]
    aggregate = runtime.aggregates.get(await runtime.aggregate_id_of(channel_id) or 0)
    if aggregate and aggregate.snapshot and aggregate.snapshot.guild:
        recipient_ids.append(aggregate.snapshot.guild.owner_id)
    bot = Principal(kind="bot", user_id=user_id)
    for recipient_id in dict.fromkeys(recipient_ids):
        texts = (await texts_for(runtime, recipient_id)).notifications
        summary = texts.bot_encryption.format(channel=f"<#{channel_id}>")
        message = MessageCreateForm(content=f"{summary} {texts.bot_encryption_problems[problem]}")
        try:
            form = DmCreateForm(recipient_id=recipient_id)
            dm = await dispatch(runtime, create_dm, bot, {}, form)
            await dispatch(runtime, create_message, bot, {"channel_id": int(dm.id)}, message)
        except ApiError as exc:
            logger.info("encryption notice rejected bot=%d code=%d", user_id, exc.error.code)
        else:
            return
