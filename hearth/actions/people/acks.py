"""Read markers, and the mention badges that depend on them (discord-userdoccers, "Read states")."""

from collections.abc import Iterable

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.people.settings import PRIVATE
from hearth.core.errors import USERS_ONLY, Refused
from hearth.core.events.messages import MessageAck
from hearth.core.events.social import ChannelPinsAck
from hearth.core.limits import Rate
from hearth.core.models.guilds import Snapshot
from hearth.core.models.settings import (
    AckObject,
    AckPut,
    BulkAckPut,
    MentionCountObject,
    NotificationSettings,
    Personal,
    PinAck,
    ReadStateObject,
)
from hearth.core.operations import OPERATIONS, Principal, operation
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.scopes import AsPerson, InGuild, InMessages
from hearth.world.world import World


@operation("POST", "/channels/{channel_id}/messages/{message_id}/ack", rate=Rate(60, per=10))
async def ack_message(here: InMessages, message_id: int, body: AckPut) -> AckObject:
    """Mark a channel as read up to a message.

    With `manual`, later messages are unread again. Without a `mention_count`, the server counts the
    mentions in them.
    """
    _people_only(here.who)
    ack = MessageAck(here.who.user_id, here.channel.id, message_id, here.world.wall_ms())
    ack.last_viewed, ack.flags = body.last_viewed, body.flags
    if body.manual:
        ack.manual, ack.mention_count = True, body.mention_count
        if ack.mention_count is None:
            ack.mention_count = await _mentions_after(here, message_id)
    here.world.acknowledge(ack)
    return AckObject()


async def _mentions_after(here: InMessages, message_id: int) -> int:
    """Mark a channel as read up to a message; return the mentions of the caller after it."""
    here.world.read_marks.set(here.who.user_id, here.channel.id, message_id, back=True)
    return await _unread_mentions(here)


@operation("GET", "/channels/{channel_id}/messages/mention-count", rate=Rate(20, per=10))
async def get_mention_count(here: InMessages) -> MentionCountObject:
    """Return the number of unread messages in a channel that mention the caller."""
    _people_only(here.who)
    return MentionCountObject(mention_count=await _unread_mentions(here))


async def _unread_mentions(here: InMessages) -> int:
    world, me, channel_id = here.world, here.who.user_id, here.channel.id
    own = await personal_of(world, me)
    private = () if here.snapshot.guild else (channel_id,)
    counts = await unread(world, me, own, (here.home,), private)
    return next((each.mention_count for each in counts if each.id == str(channel_id)), 0)


@operation("DELETE", "/channels/{channel_id}/messages/ack", rate=Rate(20, per=10))
async def delete_ack(here: InMessages) -> None:
    """Delete the caller's read marker of a channel."""
    _people_only(here.who)
    await here.world.forget_ack(here.who.user_id, here.channel.id)


@operation("POST", "/channels/{channel_id}/pins/ack", rate=Rate(20, per=10))
async def ack_pins(here: InMessages) -> None:
    """Mark all pins of a channel as seen."""
    _people_only(here.who)
    world, me = here.world, here.who.user_id
    at_ms = world.log.last_pin_ms(here.channel.id) or 0
    await world.write([PinAck(user_id=me, channel_id=here.channel.id, at_ms=at_ms)])
    told = ChannelPinsAck(me, here.channel.id, at_ms, world.wall_ms())
    world.publish(world.user_home(me), tell=[told])


@operation("POST", "/guilds/{guild_id}/ack", rate=Rate(10, per=10), status=204)
async def ack_guild(here: InGuild) -> None:
    """Mark all visible channels of a guild and the joined threads as read."""
    _people_only(here.who)
    world, me = here.world, here.who.user_id
    own = await personal_of(world, me)
    read = {state.channel_id: state.last_message_id for state in own.read_states}
    joined = [each.channel for each in here.snapshot.joined_by(me)]
    for channel in [*here.snapshot.channels.values(), *joined]:
        last = here.home.last_id(channel.id)
        unread = last is not None and last > read.get(channel.id, 0)
        if last is not None and unread and here.has_message_access(channel):
            world.acknowledge(MessageAck(me, channel.id, last, world.wall_ms()))


@operation("POST", "/read-states/ack-bulk", rate=Rate(20, per=10), status=204)
async def ack_bulk(here: AsPerson, body: BulkAckPut) -> None:
    """Mark several channels as read. Channels that the caller cannot see are skipped."""
    for each in body.read_states:
        if each.read_state_type:
            continue  # Other types are for features that Hearth does not have.
        params = {"channel_id": each.channel_id, "message_id": each.message_id}
        try:
            await call(here.world, OPERATIONS["ack_message"], here.who, params, AckPut())
        except Refused as refused:
            if refused.error.status == 429:
                raise


def _people_only(who: Principal) -> None:
    if who.kind != "user":
        raise Refused(USERS_ONLY)


async def personal_of(world: World, user_id: int) -> Personal:
    """Return a person's settings and read markers, including those not saved yet."""
    if world.read_marks.has_unwritten(user_id):
        await world.read_marks.flush()
    return await world.directory.personal(user_id)


async def unread(
    world: World, user_id: int, own: Personal, homes: Iterable[Home], private: Iterable[int]
) -> list[ReadStateObject]:
    """Return a person's read markers, and the mentions after each of them.

    Mentions of the person always count. Mentions of everyone and of roles, and messages of private
    channels, count unless the person muted or suppressed them. An expired mute does not count. The
    result can have channels that the person no longer sees: the caller must remove them.
    """
    now = world.wall_ms()
    settings = {each.guild_id: each for each in own.notification_settings}
    of_private = settings.get(PRIVATE)
    quiet = _muted(of_private, now)
    targets = {user_id}
    if of_private is None or not of_private.muted_at(now):
        targets |= {*private} - quiet
    for home in homes:
        snapshot = home.snapshot
        member = None if snapshot is None else snapshot.members.get(user_id)
        if snapshot is None or member is None:
            continue
        of_guild = settings.get(home.key)
        if of_guild is None:
            targets.update((home.key, *member.roles))
        elif not of_guild.muted_at(now):
            if not of_guild.suppress_everyone:
                targets.add(home.key)
            if not of_guild.suppress_roles:
                targets.update(member.roles)
            quiet |= _with_children(snapshot, _muted(of_guild, now))
    read = {state.channel_id: state.last_message_id for state in own.read_states}
    await catch_up(world)
    counts = await world.directory.mention_counts(user_id, targets, quiet)
    pins = {each.channel_id: each.at_ms for each in own.pin_acks}
    return [
        ReadStateObject(
            id=str(channel_id),
            last_message_id=str(read.get(channel_id, 0)),
            mention_count=counts.get(channel_id, 0),
            last_pin_timestamp=timestamp(pins.get(channel_id, 0)),
        )
        for channel_id in sorted(read.keys() | counts.keys() | pins.keys())
    ]


def _muted(settings: NotificationSettings | None, now: int) -> set[int]:
    if settings is None:
        return set()
    return {each.channel_id for each in settings.overrides if each.muted_at(now)}


def _with_children(snapshot: Snapshot, muted: set[int]) -> set[int]:
    """Return the channels, the channels in these categories, and the threads of all of them."""
    if not muted:
        return muted
    channels = snapshot.channels
    found = set(muted)
    for channel in (*channels.values(), *(each.channel for each in snapshot.threads.values())):
        parent = channels.get(channel.parent_id or 0)
        if parent is not None and not muted.isdisjoint((parent.id, parent.parent_id)):
            found.add(channel.id)
    return found
