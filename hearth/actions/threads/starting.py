"""Builds and commits a new thread or post."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from hearth.actions.messages.in_threads import MOST_MEMBERS, can_join, memberships, room_for_one
from hearth.actions.threads.changes import thread_audit
from hearth.core.commits import Noun
from hearth.core.errors import (
    SLOWMODE,
    rate_limited,
)
from hearth.core.events.threads import ThreadCreate, ThreadDelete, ThreadMembersUpdate, shown_thread
from hearth.core.models.channels import Channel
from hearth.core.models.threads import (
    DEFAULT_MINUTES,
    ThreadCount,
    ThreadFromMessage,
    ThreadObject,
    searchable,
)
from hearth.core.permissions import P
from hearth.world.scopes import InChannel


def new_thread(
    here: InChannel, thread_id: int, kind: int, body: ThreadFromMessage, **more: Any
) -> Channel:
    """Return the caller's new thread in this channel. `more` are further fields of `Channel`."""
    parent, now_ms = here.channel, here.world.wall_ms()
    slow_s = body.rate_limit_per_user
    if slow_s is None:
        slow_s = parent.default_thread_rate_limit_per_user or 0
    elif slow_s < (parent.default_thread_rate_limit_per_user or 0):
        here.require(P.MANAGE_THREADS)
    minutes = body.auto_archive_duration or parent.default_auto_archive_duration
    return Channel(
        id=thread_id,
        guild_id=parent.guild_id,
        type=kind,
        name=body.name,
        name_words=searchable(body.name),
        parent_id=parent.id,
        owner_id=here.who.user_id,
        rate_limit_per_user=slow_s,
        auto_archive_duration=minutes or DEFAULT_MINUTES,
        archive_changed_ms=now_ms,
        created_at_ms=now_ms,
        **more,
    )


async def start_thread(
    here: InChannel,
    thread: Channel,
    *,
    starter_id: int = 0,
    user_ids: Sequence[int] = (),
    beside: Sequence[Noun] = (),
) -> None:
    """Commit a new thread in the caller's channel. The caller holds the guild's lock.

    The caller and `user_ids` join. The message `starter_id` will open the thread.
    """
    slowed = require_turn(here)
    joining = can_join(here.snapshot, thread, [here.who.user_id, *user_ids])[:MOST_MEMBERS]
    save, tell = room_for_one(here)
    save += [thread, ThreadCount(thread_id=thread.id, starter_id=starter_id)]
    save += memberships(here, thread.id, joining)
    tell.append(ThreadCreate(thread.id))
    if joining:
        tell.append(ThreadMembersUpdate(thread.id, added=tuple(joining), founding=True))
    await here.commit(save=save, audit=[thread_audit(None, thread)], tell=tell, beside=beside)
    if starter_id:
        here.rollback.append(partial(_discard, here, thread))
    if slowed:
        per_s, now = here.channel.rate_limit_per_user, here.world.clock.now()
        here.world.counters.slow_mode.use(_turn_key(here), 1, 1, now, per_s)
        here.rollback.append(partial(here.world.counters.slow_mode.refund, _turn_key(here)))


async def _discard(here: InChannel, thread: Channel) -> None:
    """Delete a new thread whose first message the log has failed to store."""
    world = here.world
    if world.log.last_id(thread.id) is None:
        entries = await world.directory.audit_entries(here.guild.id, 1, target_id=thread.id)
        await here.commit(delete=[thread, *entries], tell=[ThreadDelete(thread.id, thread, ())])


def _turn_key(here: InChannel) -> tuple[int, int]:
    """Return the key of a person's wait for new threads. Messages have a wait of their own."""
    return -here.channel.id, here.who.user_id


def require_turn(here: InChannel) -> bool:
    """Refuse a caller who has to wait in slow mode; return whether slow mode applies to them."""
    if not here.channel.rate_limit_per_user or here.who.kind != "user":
        return False
    if here.may(P.BYPASS_SLOWMODE):
        return False
    now = here.world.clock.now()
    if used := here.world.counters.slow_mode.get(_turn_key(here), now):
        raise rate_limited(round(used.ends - now, 3), error=SLOWMODE)
    return True


def shown_started(here: InChannel, channel: Channel) -> ThreadObject:
    """Return a thread that the caller has just started."""
    assert here.home.snapshot is not None
    return shown_thread(here.home, here.home.snapshot.threads[channel.id], here.who.user_id)
