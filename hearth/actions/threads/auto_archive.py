"""Archives inactive threads."""

from contextlib import suppress

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.thread_activity import as_archived
from hearth.actions.threads.answers import summarize_older_posts
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.ids import created_ms
from hearth.core.operations import SYSTEM, operation
from hearth.core.threads.contact import awaits_moderators
from hearth.core.threads.events import ThreadUpdate
from hearth.core.threads.models import PINNED, Thread
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

POLL_INTERVAL_S = 60.0

BATCH_SIZE = 100
"""Threads that one commit archives, unless further ones became idle at the same time."""


async def maintain_threads(runtime: Runtime) -> None:
    """Free the memory of archived threads, archive idle ones, and summarize older posts."""
    runtime.archived_threads.unload([a for a in runtime.aggregates.values() if runtime.leads(a.id)])
    await archive_idle(runtime)
    await summarize_older_posts(runtime)


# On a crash: a job repeats the step.
async def archive_idle(runtime: Runtime) -> None:
    """Archive the idle threads of the guilds that this process leads."""
    await catch_up(runtime)
    for guild_id in await runtime.metadata.guilds_with_idle_threads(
        runtime.wall_ms(), runtime.jobs.partitions
    ):
        with suppress(ApiError):  # The guild is gone, or the disk is full.
            while await dispatch(runtime, archive_idle_threads, SYSTEM, {"guild_id": guild_id}):
                await runtime.load.wait_for_idle()


@operation(lock="call")
async def archive_idle_threads(scope: GuildScope) -> bool:
    """Archive some of a guild's idle threads; return whether there are more."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    # Nobody could vote in an archived thread.
    voting = set(await scope.runtime.metadata.channels_with_open_polls(scope.guild.id))
    now_ms = scope.runtime.wall_ms()
    idle = [
        candidate
        for candidate in scope.snapshot.threads.values()
        if _is_idle(scope, candidate, now_ms)
    ]
    idle = [candidate for candidate in idle if candidate.channel.id not in voting]
    idle.sort(key=lambda candidate: candidate.idle_at_ms)
    save: list[Channel] = []
    at_ms = 0
    # Lists paginate by this timestamp, so it must be unique. The next batch can't see this one's.
    for thread in idle:
        if len(save) >= BATCH_SIZE and thread.idle_at_ms > at_ms:
            break
        at_ms = max(thread.idle_at_ms, at_ms + 1)
        save.append(as_archived(thread, at_ms))
    if save:
        await scope.commit(save=save, events=[ThreadUpdate(candidate.id) for candidate in save])
    return len(idle) > len(save)


def _is_idle(scope: GuildScope, thread: Thread, now_ms: int) -> bool:
    channel = thread.channel
    if thread.idle_at_ms > now_ms or channel.flags & PINNED:
        return False
    if awaits_moderators(scope.snapshot, thread):
        return False
    # The counters may lack the newest message.
    sent_ms = created_ms(scope.runtime.log.last_id(channel.id) or 0)
    return sent_ms + (channel.auto_archive_duration or 0) * 60_000 <= now_ms
