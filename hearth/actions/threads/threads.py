"""Starts threads, from a message or without one (Discord reference, "Channel resource")."""

from collections.abc import Sequence
from typing import Any

from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.in_threads import MOST_MEMBERS, can_join, memberships, room_for_one
from hearth.actions.messages.reading import load_named, message_of, referenced_by
from hearth.actions.threads.changes import mark_message, thread_audit
from hearth.core.errors import (
    SLOWMODE,
    SYSTEM_MESSAGE,
    THREAD_EXISTS,
    WRONG_CHANNEL_TYPE,
    Refused,
    invalid_form,
    rate_limited,
)
from hearth.core.events.messages import MessageCreate
from hearth.core.events.threads import ThreadCreate, ThreadMembersUpdate, shown_thread
from hearth.core.limits import Rate
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.messages import WRITTEN, Message, MessageFlag, MessageReference, MessageType
from hearth.core.models.threads import (
    DEFAULT_MINUTES,
    ThreadCount,
    ThreadCreateBody,
    ThreadFromMessage,
    ThreadObject,
    searchable,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.world.scopes import InChannel, InMessages

RATE = Rate(50, per=299)
"""Maximum threads that one caller starts in a channel."""

IN_SIGHT = 5
"""Messages at the end of a channel whose threads need no system message to be noticed."""

_PUBLIC: dict[int, ChannelType] = {
    ChannelType.GUILD_TEXT: ChannelType.PUBLIC_THREAD,
    ChannelType.GUILD_ANNOUNCEMENT: ChannelType.ANNOUNCEMENT_THREAD,
}
"""The type of a public thread, by the type of its channel."""


@operation("POST", "/channels/{channel_id}/threads", rate=RATE, commits=True, status=201)
async def create_thread(here: InMessages, body: ThreadCreateBody) -> ThreadObject:
    """Start a thread without a message. It is private unless `type` says otherwise."""
    kind = _type_for(here, body.type)
    private = kind == ChannelType.PRIVATE_THREAD
    here.require(P.CREATE_PRIVATE_THREADS if private else P.CREATE_PUBLIC_THREADS)
    invitable = not private or body.invitable is not False
    thread = new_thread(here, here.world.make_id(), kind, body, invitable=invitable)
    await start_thread(here, thread)
    if not private:
        await _announce(here, thread, thread.id)
    return shown_started(here, thread)


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/threads",
    needs=P.CREATE_PUBLIC_THREADS | P.READ_MESSAGE_HISTORY,
    rate=RATE,
    commits=True,
    status=201,
)
async def create_thread_from_message(
    here: InMessages, message_id: int, body: ThreadFromMessage
) -> ThreadObject:
    """Start a public thread from a message. The thread gets the ID of the message."""
    world, parent = here.world, here.channel
    kind = _type_for(here, ChannelType.PUBLIC_THREAD)
    source = message_of(here, message_id)
    if source.type not in WRITTEN:
        raise Refused(SYSTEM_MESSAGE)
    # The messages of an earlier thread with this ID may still be waiting for their deletion.
    if await world.directory.home_of(message_id) or world.log.last_id(message_id):
        raise Refused(THREAD_EXISTS)
    await load_named(world, [source])
    thread = new_thread(here, message_id, kind, body)
    starter = Message(
        id=world.make_id(),
        channel_id=thread.id,
        author_id=here.who.user_id,
        type=MessageType.THREAD_STARTER_MESSAGE,
        content="",
        reference=MessageReference(parent.id, message_id, parent.guild_id),
    )
    await start_thread(here, thread, starter_id=starter.id)
    await _post(here, starter)
    await mark_message(here, parent.id, message_id, has_thread=True)
    if await world.log.count_after(parent.id, message_id, IN_SIGHT) >= IN_SIGHT:
        await _announce(here, thread, world.make_id())
    return shown_started(here, thread)


def _type_for(here: InChannel, wanted: int | None) -> ChannelType:
    """Return the type of a new thread in this channel. Libraries ask for 11 in both kinds."""
    public = _PUBLIC.get(here.channel.type)
    if public is None:
        raise Refused(WRONG_CHANNEL_TYPE)
    in_text = public == ChannelType.PUBLIC_THREAD
    if wanted in (public, ChannelType.PUBLIC_THREAD) or (wanted is None and not in_text):
        return public
    if in_text and wanted in (None, ChannelType.PRIVATE_THREAD):
        return ChannelType.PRIVATE_THREAD
    text = f"Value must be one of {'{11, 12}' if in_text else '{10}'} in this channel."
    raise invalid_form((("type",), "BASE_TYPE_CHOICES", text))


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
    here: InChannel, thread: Channel, *, starter_id: int = 0, user_ids: Sequence[int] = ()
) -> None:
    """Commit a new thread in the caller's channel. The caller holds the guild's lock.

    The caller and `user_ids` join. The message `starter_id` will open the thread.
    """
    slowed = _require_turn(here)
    await screen_title(here, thread.name)
    joining = can_join(here.snapshot, thread, [here.who.user_id, *user_ids])[:MOST_MEMBERS]
    save, tell = room_for_one(here)
    save += [thread, ThreadCount(thread_id=thread.id, starter_id=starter_id)]
    save += memberships(here, thread.id, joining)
    tell.append(ThreadCreate(thread.id))
    if joining:
        tell.append(ThreadMembersUpdate(thread.id, added=tuple(joining), founding=True))
    await here.commit(save=save, audit=[thread_audit(None, thread)], tell=tell)
    if slowed:
        per_s, now = here.channel.rate_limit_per_user, here.world.clock.now()
        here.world.counters.slow_mode.use(_turn_key(here), 1, 1, now, per_s)


def _turn_key(here: InChannel) -> tuple[int, int]:
    """Return the key of a person's wait for new threads. Messages have a wait of their own."""
    return -here.channel.id, here.who.user_id


def _require_turn(here: InChannel) -> bool:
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


async def _announce(here: InChannel, thread: Channel, message_id: int) -> None:
    """Write "started a thread" into the channel. With the thread's ID, it carries the thread."""
    notice = Message(
        id=message_id,
        channel_id=here.channel.id,
        author_id=here.who.user_id,
        type=MessageType.THREAD_CREATED,
        content=thread.name,
        flags=MessageFlag.HAS_THREAD if message_id == thread.id else 0,
        reference=MessageReference(thread.id, 0, thread.guild_id),
    )
    await _post(here, notice)


async def _post(here: InChannel, message: Message) -> None:
    entry = Entry(Kind.CREATE, message.channel_id, message.id, encode(message))
    await here.world.post(here.home, entry, MessageCreate(message, referenced_by(here, message)))
