"""Marks a reply or another post as the answer of a forum post, and keeps posts' summaries current.

A mark stays when its answer is deleted, so that an undo solves the post again. Only
`ThreadCount.solved` says whether the answer exists.
"""

from collections import defaultdict
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers import thread_counts
from hearth.actions.messages.consumers.post_summaries import summarize_posts
from hearth.actions.messages.render import fetch_message, fetch_messages, render_messages
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.actions.threads.update import render_current_thread, thread_audit
from hearth.core.batches import batched
from hearth.core.errors import (
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.threads.access import can_read_history
from hearth.core.threads.answers import AnswerPut, PostAnswerObject, is_reply
from hearth.core.threads.events import ThreadUpdate, render_thread
from hearth.core.threads.models import Thread, ThreadObject
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, MessageScope

PATH = "/channels/{channel_id}/answer"

MARK_RATE = Rate(10, per=10)

BATCH_SIZE = 50
"""Posts that are summarized at a time. Logins and lists of threads wait meanwhile."""


@operation("GET", PATH, needs=P.READ_MESSAGE_HISTORY, extension=True)
async def get_post_answer(scope: MessageScope) -> PostAnswerObject:
    """Return the reply or the other post that answers a post, if the caller can read it."""
    _require_forum(scope)
    post = scope.channel
    if post.answer_id and (replies := await fetch_messages(scope, [post.answer_id])):
        (message,) = await render_messages(scope, replies)
        return PostAnswerObject(message=message)
    if post.answer_post_id and (other := await _find_readable_post(scope, post.answer_post_id)):
        return PostAnswerObject(post=render_thread(scope.aggregate, other, scope.caller.user_id))
    return PostAnswerObject()


@operation("PUT", PATH, needs=P.READ_MESSAGE_HISTORY, rate=MARK_RATE, lock="call", extension=True)
async def set_post_answer(scope: MessageScope, body: AnswerPut) -> ThreadObject:
    """Mark a reply or another post as a post's answer, as its author or with MANAGE_THREADS.

    The forum needs the setting `questions`. An archived post stays archived.
    """
    _require_asker_or_moderator(scope)
    if not _require_forum(scope).questions:
        raise ApiError(WRONG_CHANNEL_TYPE)
    if body.post_id is not None:
        await _check_other_post(scope, body.post_id)
    return await _save_mark(scope, answer_id=body.message_id, answer_post_id=body.post_id)


@operation("DELETE", PATH, rate=MARK_RATE, lock="call", extension=True)
async def delete_post_answer(scope: MessageScope) -> ThreadObject:
    """Unmark a post's answer, as the post's author or with MANAGE_THREADS."""
    _require_asker_or_moderator(scope)
    _require_forum(scope)
    return await _save_mark(scope, answer_id=None, answer_post_id=None)


def _require_forum(scope: MessageScope) -> Channel:
    """Return the forum of the scope's post. Raises 50024 for anything but a post."""
    parent = scope.snapshot.channels[scope.thread.channel.parent_id or 0]
    if parent.type not in FORUM_TYPES:
        raise ApiError(WRONG_CHANNEL_TYPE)
    return parent


def _require_asker_or_moderator(scope: MessageScope) -> None:
    require_unlocked(scope)
    is_asker = scope.thread.channel.owner_id == scope.caller.user_id
    if not (is_asker and scope.has_permission(P.SEND_MESSAGES)):
        scope.require(P.MANAGE_THREADS)


async def _find_readable_post(scope: MessageScope, post_id: int) -> Thread | None:
    """Return a post of this guild, unless the caller can't read it."""
    snapshot = await scope.runtime.archived_threads.extend_snapshot(scope.snapshot, [post_id])
    post = snapshot.thread(post_id)
    forum = post and snapshot.channels.get(post.channel.parent_id or 0)
    if not forum or forum.type not in FORUM_TYPES:
        return None
    return post if scope.member is None or can_read_history(snapshot, scope.member, forum) else None


async def _check_other_post(scope: MessageScope, post_id: int) -> None:
    other = await _find_readable_post(scope, post_id)
    if other is None:
        raise ApiError(UNKNOWN_CHANNEL)
    # This keeps posts from solving each other in a circle.
    if post_id == scope.channel.id or (other.channel.answer_post_id and other.count.solved):
        text = "This post has no answer of its own. Choose the post that has the answer."
        raise invalid_form((("post_id",), "ANSWER_INVALID", text))


async def _save_mark(
    scope: MessageScope, *, answer_id: int | None, answer_post_id: int | None
) -> ThreadObject:
    # With this lock, the journal's consumer sees the mark before any later deletion of the reply.
    async with scope.runtime.mentions.lock:
        if answer_id is not None and not is_reply(await fetch_message(scope, answer_id)):
            text = "Only a reply can be the answer."
            raise invalid_form((("message_id",), "ANSWER_INVALID", text))
        before = scope.thread.channel
        after = replace(before, answer_id=answer_id, answer_post_id=answer_post_id)
        if after != before:
            stored = await scope.runtime.metadata.thread_counts([after.id])
            solved = answer_id is not None or answer_post_id is not None
            await scope.commit(
                save=[after, *(replace(count, solved=solved) for count in stored)],
                audit=[thread_audit(before, after)],
                events=[ThreadUpdate(after.id)],
            )
    return await render_current_thread(scope)


class StalePosts(Struct):
    """Posts whose summaries are missing or outdated."""

    ids: list[int]


# On a crash: a job repeats the step.
async def summarize_older_posts(runtime: Runtime) -> None:
    """Summarize the posts that an earlier release has stored."""
    after = 0
    while rows := await runtime.metadata.unsummarized_posts(
        after, BATCH_SIZE, runtime.jobs.partitions
    ):
        by_guild = defaultdict[int, list[int]](list)
        for post_id, guild_id in rows:
            by_guild[guild_id].append(post_id)
        for guild_id, ids in by_guild.items():
            params = {"guild_id": guild_id}
            with suppress(ApiError):  # The guild is gone, or the disk is full.
                await dispatch(runtime, refresh_post_summaries, SYSTEM, params, StalePosts(ids))
        after = rows[-1][0]
        await runtime.load.wait_for_idle()


@operation()
async def refresh_post_summaries(scope: GuildScope, body: StalePosts) -> None:
    """Summarize some of a guild's posts."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    await _refresh(scope.runtime, body.ids)


@operation()
async def recheck_linked_answers(scope: GuildScope) -> None:
    """Open the posts whose answer is a post that has gone, and solve those where it is back."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    # The consumer may be about to store what it read before the change.
    async with scope.runtime.mentions.lock:
        ids = await scope.runtime.metadata.posts_with_stale_links(scope.guild.id)
    for batch in batched(ids, BATCH_SIZE):
        await _refresh(scope.runtime, batch)


async def _refresh(runtime: Runtime, post_ids: list[int]) -> None:
    async with runtime.mentions.lock:
        before = await runtime.metadata.thread_counts(post_ids)
        after = await summarize_posts(runtime, before)
        changes = thread_counts.pair_changed(before, after)
        await runtime.write([new for _, new in changes])
        await thread_counts.publish(runtime, changes)
