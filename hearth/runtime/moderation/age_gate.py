"""Keeps the content of age-restricted channels out of places that have no age gate.

Users confirm their age on each device, so clients gate whatever names its source channel.
"""

from hearth.core.errors import invalid_form
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.embeds import decode_embeds
from hearth.core.messages.models import Message, MessageType
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

RESTRICTED_ALERT_FIELD = "age_restricted"
"""Marks an AutoMod alert that quotes an age-restricted channel."""


async def is_age_restricted(runtime: Runtime, channel_id: int) -> bool:
    """Return whether a channel or thread of any guild is age-restricted."""
    guild_id = await runtime.guild_id_of(channel_id)
    snapshot = (await runtime.load_aggregate(guild_id, members=[])).snapshot if guild_id else None
    if snapshot is None:
        return False
    snapshot = await runtime.archived_threads.extend_snapshot(snapshot, [channel_id])
    return snapshot.is_age_restricted(channel_id)


async def can_copy(runtime: Runtime, source_id: int, target_id: int) -> bool:
    """Return whether one channel's content may be copied into another."""
    is_restricted = await is_age_restricted(runtime, source_id)
    return not is_restricted or await is_age_restricted(runtime, target_id)


async def require_copy_allowed(scope: ChannelScope, source_id: int, field: str) -> None:
    """Reject a request's `field` if it brings age-restricted content into an ordinary channel."""
    if not await can_copy(scope.runtime, source_id, scope.channel.id):
        text = "This comes from an age-restricted channel. Choose an age-restricted destination."
        raise invalid_form(((field,), "AGE_RESTRICTED_SOURCE", text))


def has_restricted_content(snapshot: Snapshot, message: Message) -> bool:
    """Return whether a message is in an age-restricted channel, or repeats text from one."""
    if snapshot.is_age_restricted(message.channel_id):
        return True
    if message.type == MessageType.AUTO_MODERATION_ACTION and message.embeds:
        fields = (field for embed in decode_embeds(message.embeds) for field in embed.fields or ())
        return any(field.name == RESTRICTED_ALERT_FIELD for field in fields)
    reference = message.reference
    return reference is not None and snapshot.is_age_restricted(reference.channel_id)
