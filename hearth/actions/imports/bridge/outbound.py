"""Makes Discord's copies match the local messages in a channel's queue.

Only a recorded deletion removes a copy. A message that is merely absent may be lost to disk damage.
"""

import logging
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from math import inf

from msgspec.structs import replace

from hearth.actions.imports.bridge import drafts
from hearth.actions.imports.bridge.drafts import Draft, WithheldError
from hearth.actions.imports.bridge.link import (
    CONTENT_ERRORS,
    BlockedError,
    ChannelDeletedError,
    ChannelLink,
)
from hearth.actions.imports.bridge.poster import (
    edit_post,
    forum_fields,
    post_notice,
    post_once,
    read_own_post,
    recover_post,
)
from hearth.actions.imports.bridge.titles import open_thread
from hearth.actions.messages.copy_sync import replace_message
from hearth.actions.messages.render import try_fetch_message
from hearth.core.guilds.channels import Channel
from hearth.core.ids import created_ms
from hearth.core.imports.bridge.models import (
    EDIT_DROPPED,
    FINISHED,
    LIVE,
    OMITTED,
    OUTBOUND,
    SENT_MARKS,
    UNDELETED,
    BridgeChange,
    BridgePair,
    BridgeStream,
)
from hearth.core.imports.bridge.payloads import (
    CombinedPart,
    fit_together,
    format_combined,
    split_combined,
)
from hearth.core.imports.bridge.ports import (
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    WEBHOOK_GONE,
    RemoteAccess,
)
from hearth.core.imports.foreign import ForeignChannel
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError, RateLimitedError
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.permissions import P
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

UPLOAD_RETRY_S, MESSAGE_RETRY_S = 120.0, 300.0
"""How long one message may block its channel while Discord responds: with files, and at all."""

CLEANUP_RETRY_S = 30.0

REMOVALS_PER_POST = 25
"""Removals go first, but a long purge must not silence the channel."""

LOOKAHEAD = 100
"""How many waiting posts are searched for those of one channel or thread."""

UNDO_NOTICE = "A deletion in Hearth was undone before it had crossed the bridge."

_NOT_FOUND = UNKNOWN_MESSAGE, UNKNOWN_CHANNEL
"""A webhook also gets these for the posts of its predecessor, and for its own after a move."""

_FAILURES = DiscordRejectedError, ImportSourceError, *CONTENT_ERRORS


class OutboundWriter:
    """Works through the removals, edits and posts of a channel and its threads."""

    def __init__(self, link: ChannelLink) -> None:
        self._link, self._runtime = link, link.runtime
        self._removals_in_a_row = 0
        self._has_turn = False
        """Whether the next post goes although removals wait."""
        self._limited_until = 0.0
        self._failing_since: dict[int, float] = {}
        """When each message began to fail although Discord responds."""

    async def step(self) -> float:
        """Send a little. Return the seconds until more is due."""
        link, queued = (
            self._link,
            partial(self._runtime.metadata.list_bridge_changes, self._link.id),
        )
        await self._runtime.load.yield_if_due()
        await link.reload()
        removals = [] if link.row.is_outdated else await queued("removals", 1)
        if removals and self._removals_in_a_row < REMOVALS_PER_POST:
            await self._revise(removals[0])
            self._removals_in_a_row += 1
            return 0.0
        self._has_turn, self._removals_in_a_row = bool(removals), 0
        if self._must_wait:
            return 0.0 if removals else inf
        edits = await queued("edits", 1)
        if link.row.is_outdated:  # Discord may have a newer version.
            await drop_edits(self._runtime, link.guild_id, edits)
        elif edits:
            await self._revise(edits[0])
        wait_s = await self._post_next(await queued("posts", LOOKAHEAD))
        return 0.0 if removals or edits else wait_s

    @property
    def _must_wait(self) -> bool:
        """Whether new text waits for a resume. A stale queue is dropped instead."""
        return self._link.is_waiting and not self._link.row.has_stale_queue

    async def queue_orphans(self) -> None:
        """Queue the copies that should be gone."""
        link, runtime = self._link, self._runtime
        pairs = await self._list_orphans()
        await link.load_snapshot()  # The threads of a deleted channel keep their copies.
        pairs += await runtime.metadata.list_undeleted_pairs(link.id)
        change = partial(BridgeChange, channel_id=link.id, is_removal=True)
        changes = [
            change(id=runtime.make_id(), stream_id=pair.stream_id, message_id=pair.id)
            for pair in set(pairs)
        ]
        if changes:
            await runtime.write(changes)

    async def _list_orphans(self) -> list[BridgePair]:
        pairs = await self._runtime.metadata.list_orphaned_pairs(self._link.id)
        stream_ids = {pair.stream_id for pair in pairs}
        lost_ids = {id for id in stream_ids if await self._link.is_lost_thread(id)}
        return [pair for pair in pairs if pair.stream_id not in lost_ids]

    async def _settle(self, changes: Sequence[BridgeChange], reason: str | None = None) -> None:
        """Take changes off the queue, and tell their authors about a failure."""
        for change in changes:
            self._failing_since.pop(change.message_id, None)
            if reason:
                await self._link.report_failure(change.stream_id, change.message_id, reason)
        await self._runtime.write([], changes)

    # Posts

    async def _post_next(self, waiting: list[BridgeChange]) -> float:
        """Post the oldest message, or several as one if they would outrun Discord's limit."""
        link, now = self._link, self._runtime.clock.now()
        if not waiting:
            return inf
        wait_s = max(link.budget.wait_s(now), self._limited_until - now)
        if wait_s > 0 and link.row.state == LIVE:
            return wait_s
        by_message = {change.message_id: change for change in waiting}
        changes = [each for each in by_message.values() if each.stream_id == waiting[0].stream_id]
        if len(by_message) <= link.budget.spare(now):
            changes = changes[:1]
        batch: dict[BridgeChange, Draft] = {}
        try:
            await self._post(changes, batch)
        except RateLimitedError as limit:
            self._limited_until = self._runtime.clock.now() + limit.wait_s
        except _FAILURES as error:
            failed = [*batch] or changes[:1]
            if await self._gives_up([change.message_id for change in failed], error):
                await recover_post(link)
                is_posted = await link.find_pair(failed[0].message_id)
                await self._settle(failed, None if is_posted else "rejected")
        return 0.0

    async def _post(self, changes: list[BridgeChange], batch: dict[BridgeChange, Draft]) -> None:
        """Fill `batch` with the first changes that can share a post, and send it."""
        link = self._link
        channel = await link.load_channel(changes[0].stream_id)
        messages = [await self._fetch(channel, change.message_id) for change in changes]
        access = await link.verify()
        if self._must_wait:
            return
        if access is None or channel is None:
            is_withheld = messages[0] and messages[0].bridge in (OUTBOUND, None)
            await self._settle(changes[:1], "paused" if is_withheld else None)
            return
        for change, message in zip(changes, messages, strict=True):
            try:
                draft = await self._draft_post(access, channel, message)
            except WithheldError as withheld:
                await self._settle([change], withheld.reason)
                if batch:
                    continue
                return
            except _FAILURES:
                if batch:
                    break  # It fails again when it is the first.
                raise
            if batch and not self._can_combine([*batch.values(), draft]):
                break
            batch[change] = draft
        chosen, stream = [*batch.values()], await link.find_stream(channel.id)
        if await self._is_overtaken(channel, chosen):
            return
        fields = drafts.post_fields(chosen)
        if stream is None:
            fields |= forum_fields(access.channel, channel.name, channel.applied_tags)
        pair = partial(BridgePair, channel_id=link.id, stream_id=channel.id)
        pairs = [pair(id=d.message.id, version=drafts.local_version(d.message)) for d in chosen]
        request = partial(post_once, link, pairs, stream)
        if len(chosen) == 1:
            await drafts.send_alone(link, chosen[0], fields, request)
        else:
            await request(fields | {"content": format_combined([draft.part for draft in chosen])})
        link.status.lag_ms[link.id] = max(self._runtime.wall_ms() - created_ms(pairs[0].id), 0)
        await self._settle([*batch])

    async def _draft_post(
        self, access: RemoteAccess, channel: Channel, message: Message | None
    ) -> Draft:
        link = self._link
        if message is None:
            raise WithheldError
        if message.bridge != OUTBOUND:  # An edit for a narrower audience has removed its mark.
            raise WithheldError(None if message.bridge else "paused")
        if message.flags & MessageFlag.LOADING:  # Its completion queues it again.
            raise WithheldError
        bits = await self._admit(access, channel, message, is_edit=False)
        stream = await link.find_stream(channel.id)
        if stream is None:
            stream = await open_thread(link, access, channel, is_post=message.id == channel.id)
        return await drafts.build_draft(link, stream, message, bits)

    async def _is_overtaken(self, channel: Channel, chosen: list[Draft]) -> bool:
        """Return whether moderation has come in while Discord was slow to answer the checks."""
        for draft in chosen:
            message = await self._fetch(channel, draft.message.id)
            if message is None or message.edited_at_ms != draft.message.edited_at_ms:
                return True
        removals = await self._runtime.metadata.list_bridge_changes(self._link.id, "removals", 1)
        return bool(removals) and not self._has_turn

    def _can_combine(self, chosen: list[Draft]) -> bool:
        for draft in chosen:
            id, channel_id = draft.message.id, draft.message.channel_id
            # One of several may have caused a failure, and a forum post starts its thread.
            if id in self._failing_since or id == channel_id:
                return False
            if not draft.is_plain or draft.flags != chosen[0].flags:
                return False
        return fit_together([draft.part for draft in chosen])

    # Edits and removals

    async def _revise(self, change: BridgeChange) -> None:
        """Make the post that shows a message match Hearth. Safe to repeat."""
        link = self._link
        pair = await link.find_pair(change.message_id)
        try:
            channel = await link.load_channel(change.stream_id)
        except ChannelDeletedError:
            if not change.is_removal:
                raise
            channel = None
        stream = await link.find_stream(change.stream_id)
        if pair and pair.outbound and pair.removed:
            message = await self._fetch(channel, pair.id)
            if message and message.bridge in SENT_MARKS:  # Its deletion was undone.
                await link.report_failure(pair.stream_id, pair.id, "removed")
        elif pair and pair.outbound and stream:
            if change.is_removal or not await self._edit(channel, stream, pair):
                await self._remove(channel, stream, pair)
            elif self._must_wait:
                return
        await self._settle([change])

    async def _edit(self, channel: Channel | None, stream: BridgeStream, pair: BridgePair) -> bool:
        """Send an edit. If it can't cross, return False: it may retract what the copy says."""
        link, message = self._link, await self._fetch(channel, pair.id)
        if channel is None or message is None:
            return True
        if message.bridge != OUTBOUND:
            return message.bridge == EDIT_DROPPED
        if (version := drafts.local_version(message)) == pair.version:
            return True
        try:
            if (access := await link.verify()) is None:
                if link.is_waiting or link.row.is_outdated:
                    return True
                raise WithheldError("paused")
            bits = await self._admit(access, channel, message, is_edit=True)
            draft = await drafts.build_draft(link, stream, message, bits)
            await self._rewrite(channel, stream, replace(pair, version=version), draft)
        except WithheldError as withheld:
            reason = withheld.reason or "removed"
        except _FAILURES as error:
            if not await self._gives_up([pair.id], error):
                return True
            reason = "rejected"
        else:
            return True
        await link.report_failure(stream.id, pair.id, reason)
        return False

    async def _remove(
        self, channel: Channel | None, stream: BridgeStream, pair: BridgePair
    ) -> None:
        """Take a message off Discord. If that fails, `queue_orphans` tries again later."""
        link, message = self._link, await self._fetch(channel, pair.id)
        if message and message.bridge in SENT_MARKS and pair.version != UNDELETED:
            await self._announce_undo()
            return
        if channel and self._runtime.log.is_lost(stream.id, pair.id):
            return  # An undo may have come before the damage.
        removed = replace(pair, removed=True, version="", after_id=0)
        try:
            await self._remove_copy(channel, stream, removed)
        except DiscordRejectedError as denied:
            if denied.code == UNKNOWN_CHANNEL:
                await self._runtime.write([removed])
            else:
                await self._mark_undeleted(pair)
        except _FAILURES as error:
            await link.require_discord()
            logger.warning("bridge failed to remove a copy id=%d error=%r", pair.id, error)
            link.cleanup_at = min(link.cleanup_at, self._runtime.clock.now() + CLEANUP_RETRY_S)
            await self._mark_undeleted(pair)
        if message and message.bridge in (OUTBOUND, None):
            await link.report_failure(stream.id, pair.id, "removed")

    async def _announce_undo(self) -> None:
        """Leave a post on Discord, which stops a snapshot that still has the removal queued."""
        link = self._link
        minute = self._runtime.wall_ms() // 60_000  # As the notice's ID, it limits their number.
        access = link.status.access.get(link.id)
        channel = access.channel if access else ForeignChannel(id=link.id, type=0)
        try:
            with suppress(DiscordRejectedError):
                await post_notice(link, channel, minute, UNDO_NOTICE)
        except ImportSourceError:  # Only an outage may hold up the queue.
            await link.require_discord()

    async def _remove_copy(
        self, channel: Channel | None, stream: BridgeStream, removed: BridgePair
    ) -> None:
        try:
            await self._rewrite(channel, stream, removed, None)
        except DiscordRejectedError as denied:
            if not (await self._handle_lost_webhook(denied) or denied.code in _NOT_FOUND):
                raise
            await self._delete_as_bot(channel, stream, removed)

    async def _delete_as_bot(
        self, channel: Channel | None, stream: BridgeStream, removed: BridgePair
    ) -> None:
        """Delete a whole post, because only its own webhook could take one message out of it."""
        link = self._link
        pairs = [pair for pair in await link.list_pairs(removed.remote_id) if not pair.removed]
        others = [pair for pair in pairs if pair.id != removed.id]
        if link.row.state == FINISHED:  # The bot's token is gone.
            raise DiscordRejectedError(401)
        if await link.client.read_message(stream.remote_id, removed.remote_id):
            for other in others:
                if not (await self._fetch(channel, other.id) or await self._awaits_removal(other)):
                    raise DiscordRejectedError(409)  # The post has its last copy.
            await link.require_current()
            await link.client.delete_message(stream.remote_id, removed.remote_id)
        for other in others:
            await link.report_failure(stream.id, other.id, "removed")
        await self._runtime.write([replace(pair, removed=True, version="") for pair in pairs])

    async def _mark_undeleted(self, pair: BridgePair) -> None:
        pair = await self._link.find_pair(pair.id) or pair  # The request may have changed the row.
        await self._runtime.write([replace(pair, version=UNDELETED)])

    async def _rewrite(
        self, channel: Channel | None, stream: BridgeStream, pair: BridgePair, draft: Draft | None
    ) -> None:
        """Replace or remove one message of a post, and store `pair` afterward."""
        link, pairs = self._link, await self._link.list_pairs(pair.remote_id)
        target = link.webhook(stream.remote_id)
        shown = {pair.id: draft} if draft else {}
        rows = {each.id: each for each in pairs if not each.removed} | {pair.id: pair}
        lost_ids: list[int] = []
        for other in [each for each in rows.values() if each is not pair]:
            message = await self._fetch(channel, other.id)
            try:
                kept = channel and message and await self._redraft(channel, stream, other, message)
            except BlockedError:  # Its edit has to wait, and only Discord has the old text.
                lost_ids.append(other.id)
                continue
            if kept:
                shown[other.id] = kept
                rows[other.id] = replace(other, version=drafts.local_version(kept.message))
            elif message or await self._awaits_removal(other):
                rows[other.id] = replace(other, removed=True, version="")
            else:
                lost_ids.append(other.id)
        await link.require_current()
        if not shown and not lost_ids:
            await link.client.delete_post(target, pair.remote_id)
            await self._runtime.write([*rows.values()])
            return
        post = await read_own_post(link, target, pairs)
        if lost_ids and (gone_ids := await self._confirm_omitted(pairs, post.content)):
            if pair.id not in gone_ids:
                await self._rewrite(channel, stream, pair, draft)
            return
        request = partial(edit_post, link, target, pairs, [*rows.values()])
        fields = drafts.edit_fields([*shown.values()])
        if len(pairs) == 1:
            await drafts.send_alone(link, shown[pair.id], fields, request)
            return
        parts = {id: each.part for id, each in shown.items()}
        if lost_ids:
            parts = _add_lost_parts(post.content, [*rows], parts, lost_ids)
        await request(fields | {"content": format_combined([parts[id] for id in sorted(parts)])})

    async def _confirm_omitted(self, pairs: list[BridgePair], content: str) -> list[int]:
        """Record the removals of an edit that has arrived without a response. Return their IDs."""
        posted = [pair for pair in pairs if not pair.removed]
        omitted = [pair for pair in posted if pair.after_id == OMITTED]
        if not omitted or len(split_combined(content)) != len(posted) - len(omitted):
            return []
        for pair in omitted:  # Its deletion may have been undone since.
            await self._link.report_failure(pair.stream_id, pair.id, "removed")
        await self._runtime.write([replace(pair, removed=True, version="") for pair in omitted])
        return [pair.id for pair in omitted]

    async def _awaits_removal(self, pair: BridgePair) -> bool:
        if self._runtime.log.is_lost(pair.stream_id, pair.id):
            return False
        queue = await self._runtime.metadata.list_bridge_changes(
            self._link.id, "removals", LOOKAHEAD
        )
        return pair.version == UNDELETED or any(each.message_id == pair.id for each in queue)

    async def _redraft(
        self, channel: Channel, stream: BridgeStream, pair: BridgePair, message: Message
    ) -> Draft | None:
        """Return another message of a combined post, unless it has an edit that can't cross."""
        link = self._link
        is_marked = message.bridge == OUTBOUND
        if is_marked and drafts.local_version(message) == pair.version:
            return await drafts.build_draft(link, stream, message, P.EMBED_LINKS)
        with suppress(WithheldError):
            if is_marked and (access := await link.verify()):
                bits = await self._admit(access, channel, message, is_edit=True)
                return await drafts.build_draft(link, stream, message, bits)
        is_delayed = is_marked and (link.is_waiting or link.row.is_outdated)
        if is_delayed or message.bridge == EDIT_DROPPED:
            raise BlockedError("paused")
        await link.load_snapshot()  # The deletion of the channel retracts nothing.
        if message.bridge in (OUTBOUND, None):
            await link.report_failure(stream.id, pair.id, "removed")
        return None

    # Both

    async def _fetch(self, channel: Channel | None, id: int) -> Message | None:
        return channel and await try_fetch_message(self._runtime, channel.id, id)

    async def _admit(
        self, access: RemoteAccess, channel: Channel, message: Message, *, is_edit: bool
    ) -> int:
        link, now = self._link, self._runtime.clock.now()
        bits = await drafts.admit(link, access, channel, message, is_edit=is_edit)
        if channel.is_thread and (stream := await link.find_stream(channel.id)):
            state = (await link.client.get_thread(stream.remote_id)).thread_metadata
            if state and state.locked:
                raise WithheldError("rejected")
        if now - self._failing_since.get(message.id, now) > UPLOAD_RETRY_S:
            bits &= ~P.ATTACH_FILES
        return bits

    async def _gives_up(self, ids: list[int], error: Exception) -> bool:
        """Return whether the message of a failed request stays in Hearth. An outage raises."""
        now = self._runtime.clock.now()
        if isinstance(error, DiscordRejectedError):
            if await self._handle_lost_webhook(error):
                return not self._must_wait
        elif isinstance(error, ImportSourceError):
            since = {id: self._failing_since.pop(id, now) for id in ids}
            if error.reason == "rate_limited":
                raise error
            await self._link.require_discord()
            self._failing_since |= since
            if error.reason != "two_factor_required" and now - since[ids[0]] < MESSAGE_RETRY_S:
                raise error
        else:
            logger.error("bridge failed to send a message id=%d", ids[0], exc_info=error)
        if len(ids) > 1:  # Each is tried alone, to find the cause.
            self._failing_since |= dict.fromkeys(ids, now)
        return len(ids) == 1

    async def _handle_lost_webhook(self, denied: DiscordRejectedError) -> bool:
        if denied.code in _NOT_FOUND:
            try:
                await self._link.require_webhook()
            except DiscordRejectedError as cause:
                denied = cause
        if is_lost := denied.code in WEBHOOK_GONE:
            await self._link.pause("webhook_deleted")
            await self._link.update(webhook_token=None)
        return is_lost


async def drop_edits(runtime: Runtime, guild_id: int, edits: list[BridgeChange]) -> None:
    """Take edits off a stale queue, and tell their authors. The copies stay as they are."""
    aggregate = await runtime.load_aggregate(guild_id)
    for edit in edits:
        pair = await runtime.metadata.get_bridge_pair(edit.channel_id, edit.message_id)
        message = await try_fetch_message(runtime, edit.stream_id, edit.message_id)
        if not (pair and message and message.bridge == OUTBOUND):
            continue
        if drafts.local_version(message) != pair.version:
            await replace_message(
                runtime, aggregate, message, replace(message, bridge=EDIT_DROPPED)
            )
    await runtime.write([], edits)


def _add_lost_parts(
    content: str, posted_ids: list[int], parts: dict[int, CombinedPart], lost_ids: list[int]
) -> dict[int, CombinedPart]:
    """Take the texts that only Discord has from a combined post. Raise rather than risk them."""
    posted = split_combined(content)
    # The second list applies if this change has arrived before, but its response hasn't.
    for ids in (posted_ids, sorted([*parts, *lost_ids])):
        if len(ids) == len(posted):
            merged = parts | {id: posted[ids.index(id)] for id in lost_ids}
            if fit_together([*merged.values()]):
                return merged
    raise DiscordRejectedError(409)
