"""Hides what a background job has yet to delete."""

import msgspec

from hearth.actions.guilds.bans import BanSweeps
from hearth.actions.messages.render import decode_messages
from hearth.core.cluster.partitions import partition_of
from hearth.core.ids import first_id
from hearth.core.imports.authors import original_author_id
from hearth.core.messages.models import Message
from hearth.core.moderation.retention.files import expired_files, without_files
from hearth.core.moderation.retention.models import Cutoffs, compute_cutoffs
from hearth.core.threads.models import PINNED
from hearth.runtime.moderation.retention import load_channel_rules
from hearth.runtime.scopes import ChannelScope


async def drop_swept(scope: ChannelScope, messages: list[Message]) -> list[Message]:
    """Drop the messages that a ban is deleting, or whose imported author is being changed."""
    metadata, guild_id = scope.runtime.metadata, scope.guild.id
    if any(message.moves for message in messages):
        changing = {sweep.author_id for sweep in await metadata.list_author_sweeps()}
        messages = [item for item in messages if original_author_id(item) not in changing]
    if all(item.by_webhook or item.author_id in scope.snapshot.members for item in messages):
        return messages
    for entry in await metadata.outbox_entries({partition_of(guild_id)}):
        if entry.operation == "run_ban_sweeps" and entry.params["guild_id"] == guild_id:
            sweeps = msgspec.msgpack.decode(entry.body, type=BanSweeps).sweeps
            ranges = {sweep.user_id: range(sweep.oldest, sweep.newest + 1) for sweep in sweeps}
            messages = [item for item in messages if item.id not in ranges.get(item.author_id, ())]
    return messages


async def drop_expired(scope: ChannelScope, messages: list[Message]) -> list[Message]:
    """Drop the messages and files that are older than a retention rule allows.

    Hiding loses nothing, so this skips the job's costly safeguards: holds, and the slow clock.
    """
    runtime, wall_ms = scope.runtime, scope.runtime.wall_ms()
    stored = await load_channel_rules(runtime, scope.channel)
    rules = [rule.projected(rule.enforced, wall_ms) for rule in stored]
    usual, lenient = (compute_cutoffs(rules, wall_ms, pinned=pinned) for pinned in (False, True))
    channel_ids = {
        item.channel_id
        for item in messages
        if item.id < usual.messages or (item.attachments and item.id < usual.files)
    }
    if not channel_ids:
        return messages
    threads = await runtime.metadata.archive_threads(scope.channel.id, channel_ids)
    pinned_posts = {id for id, thread in threads.items() if thread.flags & PINNED}
    pins = {id: {pin for _, pin in await runtime.log.pins(id)} for id in channel_ids}

    def get_cutoffs(item: Message) -> Cutoffs:
        is_pinned = item.channel_id in pinned_posts or item.id in pins.get(item.channel_id, ())
        return lenient if is_pinned else usual

    def is_kept(item: Message) -> bool:
        return max(item.id, first_id(item.edited_at_ms or 0)) >= get_cutoffs(item).messages

    async def has_kept_reply(post_id: int) -> bool:
        return any(id >= lenient.messages for id in pins[post_id]) or any(
            map(is_kept, decode_messages(await runtime.log.page(post_id, 1)))
        )

    kept: list[Message] = []
    for item in messages:
        if is_kept(item) or (item.id == item.channel_id and await has_kept_reply(item.id)):
            files = expired_files(item, get_cutoffs(item).files)
            kept.append(without_files(item, files) if files else item)
    return kept
