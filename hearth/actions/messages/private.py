"""DMs and group DMs (Discord reference, "User" and "Channel").

Operations that only clients of people call are described in discord-userdoccers, "Channels".
"""

from collections.abc import Iterable, Mapping, Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.assets import PictureChange, set_picture
from hearth.actions.messages.channel_settings import forget_settings
from hearth.actions.messages.reach import Opened, cannot_message, may_write_to, open_for
from hearth.actions.messages.system_messages import write_system_message
from hearth.core.commits import Noun
from hearth.core.display_names import clean
from hearth.core.errors import (
    BOTS_ONLY,
    CANNOT_MESSAGE_USER,
    INVALID_OAUTH2_TOKEN,
    INVALID_RECIPIENTS,
    MAX_RECIPIENTS,
    UNKNOWN_CHANNEL,
    UNKNOWN_USER,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    Refused,
)
from hearth.core.events.base import Event
from hearth.core.events.private import (
    ChannelRecipientAdd,
    ChannelRecipientRemove,
    PrivateChannelCreate,
    PrivateChannelDelete,
    PrivateChannelUpdate,
)
from hearth.core.limits import Rate
from hearth.core.models.channels import Channel, ChannelPatch, ChannelType
from hearth.core.models.messages import MessageType
from hearth.core.models.private import (
    MOST_RECIPIENTS,
    PrivateChannel,
    PrivateChannelObject,
    Recipient,
    RecipientPut,
    pair_of,
    private_channel_object,
)
from hearth.core.models.private import (
    PrivateChannelCreate as PrivateChannelCreateBody,
)
from hearth.core.models.users import User
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.failures import Conflict
from hearth.core.text.unicode import truncate
from hearth.world.bearers import grantor
from hearth.world.scopes import InChannel, Scope, SignedIn
from hearth.world.upkeep import purge
from hearth.world.world import World

GROUPS_OF_BOTS = Rate(10, per=600)
"""Rate limit for the groups that a bot creates."""


@operation("POST", "/users/@me/channels", rate=Rate(10, per=10))
async def create_dm(here: SignedIn, body: PrivateChannelCreateBody) -> PrivateChannelObject:
    """Open the DM with a user, or create a group. Others see a DM after its first message."""
    world = here.world
    me = here.who.user_id
    if body.access_tokens:
        return await _gather(here, body.access_tokens, body.nicks or {})
    wanted = [user_id for user_id in body.user_ids if user_id != me]
    await world.load_users([me, *wanted])
    others = [user for user_id in wanted if (user := world.known_account(user_id)) is not None]
    if len(wanted) > 1:
        if here.who.kind == "bot":
            raise Refused(USERS_ONLY)
        return await _make_group(world, me, wanted, others)
    if not others:
        raise Refused(CANNOT_MESSAGE_USER if here.who.kind == "bot" else INVALID_RECIPIENTS)
    if here.who.kind == "bot" and others[0].bot:
        raise Refused(CANNOT_MESSAGE_USER)
    return await open_for(world, await _dm(world, me, others[0].id), [me])


async def _dm(world: World, me: int, other: int) -> int:
    """Return the ID of the DM of two users; create it if there is none."""
    pair = pair_of(me, other)
    found = await world.directory.dm_of(pair)
    if found is not None:
        return found
    if world.user(other).is_deleted:
        raise await cannot_message(world, world.user(me), world.user(other))
    made = world.make_id()
    channel = Channel(id=made, guild_id=None, type=ChannelType.DM, name="", pair=pair)
    try:
        await world.save([channel, *_recipients(world, made, (me, other))], home=made)
    except Conflict:
        # The other person opened it at the same time. Pairs are unique.
        found = await world.directory.dm_of(pair)
        if found is None:
            raise Refused(INVALID_RECIPIENTS) from None
        return found
    return made


async def _make_group(
    world: World, me: int, wanted: Sequence[int], others: Sequence[User]
) -> PrivateChannelObject:
    if len(others) < len(wanted):
        raise Refused(INVALID_RECIPIENTS)
    if len(wanted) >= MOST_RECIPIENTS:
        raise Refused(MAX_RECIPIENTS)
    for other in others:
        await _require_addable(world, world.user(me), other)
    return await _open_group(world, me, wanted)


async def _gather(
    here: SignedIn, tokens: Sequence[str], nicks: Mapping[str, str | None]
) -> PrivateChannelObject:
    """Create a group of a bot and the people who gave it these tokens."""
    if len({*tokens}) >= MOST_RECIPIENTS:
        raise Refused(MAX_RECIPIENTS)
    wanted = [*{await _gathered(here, token): None for token in dict.fromkeys(tokens)}]
    here.limit("create_dm group", GROUPS_OF_BOTS)
    named = ((id, truncate(clean(nicks.get(str(id)) or ""), 32)) for id in wanted)
    return await _open_group(here.world, here.who.user_id, wanted, [n for n in named if n[1]])


async def _gathered(here: Scope, token: str) -> int:
    """Return the person who gave the calling bot this token with `gdm.join`, or refuse."""
    if here.who.kind != "bot":
        raise Refused(BOTS_ONLY)
    user_id = await grantor(here.world, here.who.user_id, token, "gdm.join")
    if await here.world.ties.blocked(here.who.user_id, user_id):
        raise Refused(CANNOT_MESSAGE_USER)
    return user_id


async def _open_group(
    world: World, me: int, wanted: Sequence[int], nicks: Sequence[tuple[int, str]] = ()
) -> PrivateChannelObject:
    made = world.make_id()
    kind = ChannelType.GROUP_DM
    channel = Channel(id=made, guild_id=None, type=kind, name="", owner_id=me, nicks=(*nicks,))
    # The group is in all lists at once. After a crash, a group in no list would be lost.
    listed = [replace(each, open=True) for each in _recipients(world, made, (me, *wanted))]
    await world.save([channel, *listed], home=made)
    return await open_for(world, made, [me, *wanted], new=True)


async def _require_addable(world: World, one: User, other: User) -> None:
    """Refuse unless `one` may add `other` to a group. Discord allows this to friends only."""
    if other.bot:
        raise Refused(INVALID_RECIPIENTS)
    dm = await world.directory.dm_of(pair_of(one.id, other.id))
    if not await may_write_to(world, one, other, dm):
        raise await cannot_message(world, one, other)


def _recipients(world: World, channel_id: int, user_ids: Sequence[int]) -> list[Recipient]:
    now = world.wall_ms()
    return [Recipient(channel_id=channel_id, user_id=i, joined_at_ms=now) for i in user_ids]


@operation(name="open_private_channel", commits=True)
async def open_private_channel(here: InChannel, body: Opened) -> PrivateChannelObject:
    """Show a private channel in the lists of `user_ids`.

    Only the server calls this. A `new` channel is in the lists already, and its people are only
    told. The reply is the channel as the first of them sees it.
    """
    recipients = here.snapshot.recipients
    known = [recipients[user_id] for user_id in body.user_ids if user_id in recipients]
    if not known:
        raise Refused(UNKNOWN_CHANNEL)
    shut = [each for each in known if body.new or not each.open]
    told = [
        PrivateChannelCreate(here.channel, each.user_id, others_of(here, each.user_id))
        for each in shut
    ]
    if body.new:
        here.tell(told)
    elif shut:
        await here.commit(save=[replace(each, open=True) for each in shut], tell=told)
    return shown(here, here.channel, known[0].user_id)


@operation("GET", "/users/@me/channels")
async def list_private_channels(here: SignedIn) -> list[PrivateChannelObject]:
    """The DMs and group DMs in the caller's list, by ID; always empty for bots."""
    if here.who.kind == "bot":
        return []
    me = here.who.user_id
    return listed(here.world, me, await load_list(here.world, me))


async def load_list(world: World, me: int) -> list[PrivateChannel]:
    """Return the private channels in a user's list by ID, and load their recipients into memory."""
    found = await world.directory.private_channels(me)
    await world.load_users({r.user_id for each in found for r in each.recipients})
    return found


def listed(world: World, me: int, found: Iterable[PrivateChannel]) -> list[PrivateChannelObject]:
    """Render the private channels of a user's list, each with its newest message ID."""
    return [
        private_channel_object(
            each.channel,
            [world.user(r.user_id) for r in each.recipients if r.user_id != me],
            world.log.last_id(each.channel.id),
            world.log.last_pin_ms(each.channel.id),
        )
        for each in found
    ]


@operation("PUT", "/channels/{channel_id}/recipients/{user_id}", commits=True, status=201)
async def add_group_dm_user(
    here: InChannel, user_id: int, body: RecipientPut
) -> PrivateChannelObject | None:
    """Add a person to a group. For a DM, create a new group of the three."""
    if here.channel.type != ChannelType.DM:
        _in_group(here)
    world = here.world
    if user_id in here.snapshot.recipients:
        return None
    await world.load_users([user_id])
    user = world.known_account(user_id)
    if user is None:
        raise Refused(UNKNOWN_USER)
    if here.channel.type == ChannelType.DM:
        if here.who.kind == "bot":
            raise Refused(USERS_ONLY)
        wanted = [*others_of(here, here.who.user_id), user_id]
        return await _make_group(world, here.who.user_id, wanted, [*map(world.user, wanted)])
    if len(here.snapshot.recipients) >= MOST_RECIPIENTS:
        raise Refused(MAX_RECIPIENTS)
    channel, others = here.channel, tuple(here.snapshot.recipients)
    if here.who.kind == "bot" or body.access_token:
        if await _gathered(here, body.access_token or "") != user_id:
            raise Refused(INVALID_OAUTH2_TOKEN)
        if body.nick:
            channel = replace(channel, nicks=(*channel.nicks, (user_id, body.nick)))
    else:
        await _require_addable(world, world.user(here.who.user_id), user)
    renamed = channel != here.channel
    (made,) = _recipients(world, channel.id, [user_id])
    await here.commit(
        # Copies of this home may not know the user yet.
        save=[user, replace(made, open=True), *([channel] if renamed else [])],
        tell=[
            PrivateChannelCreate(channel, user_id, others),
            ChannelRecipientAdd(channel.id, user_id),
            *(_updates(here, channel, [*others, user_id]) if renamed else []),
        ],
    )
    await write_system_message(here, MessageType.RECIPIENT_ADD, mentions=(user_id,))
    return None


@operation("DELETE", "/channels/{channel_id}/recipients/{user_id}", commits=True)
async def delete_group_dm_user(here: InChannel, user_id: int) -> None:
    """Leave a group, or remove a person as its owner."""
    _in_group(here)
    if user_id != here.who.user_id:
        here.require(P.KICK_MEMBERS)
    if user_id not in here.snapshot.recipients:
        raise Refused(UNKNOWN_USER)
    await _remove(here, user_id)


async def update_private_channel(here: InChannel, body: ChannelPatch) -> PrivateChannelObject:
    """Change a group's name, picture or owner. Only the owner can pass on the ownership."""
    _in_group(here)
    before = after = here.channel
    me = here.who.user_id
    if body.name is not UNSET:
        after = replace(after, name=(body.name or "").strip())
    if body.owner is not UNSET and body.owner != before.owner_id:
        here.require(P.KICK_MEMBERS)
        if body.owner not in here.snapshot.recipients:
            raise Refused(INVALID_RECIPIENTS)
        after = replace(after, owner_id=body.owner)
    icon = PictureChange(before.icon, [], [])
    if body.icon is not UNSET:
        path = f"channel-icons/{before.id}"
        icon = await set_picture(here.world, "icon", body.icon, path, channel_id=before.id)
        after = replace(after, icon=icon.hash)
    if after != before:
        await here.commit(
            save=[after],
            delete=icon.delete,
            beside=icon.save,
            tell=_updates(here, after, list(here.snapshot.recipients)),
        )
        if after.name != before.name:
            kind = MessageType.CHANNEL_NAME_CHANGE
            await write_system_message(here, kind, content=after.name)
        if after.icon != before.icon:
            await write_system_message(here, MessageType.CHANNEL_ICON_CHANGE)
    return shown(here, after, me)


async def leave_private_channel(here: InChannel) -> PrivateChannelObject:
    """Hide a DM from the caller's list until the next message, or leave a group for good."""
    me = here.who.user_id
    said = shown(here, here.channel, me)
    if here.channel.type == ChannelType.GROUP_DM:
        await _remove(here, me)
        return said
    own = here.snapshot.recipients[me]
    if own.open:
        await here.commit(
            save=[replace(own, open=False)],
            tell=[PrivateChannelDelete(here.channel, me, others_of(here, me))],
        )
    return said


async def _remove(here: InChannel, user_id: int) -> None:
    """Remove a person from a group. If the owner leaves, the oldest member becomes the owner.

    The messages stay until the last person has left.
    """
    channel = here.channel
    gone = here.snapshot.recipients[user_id]
    left = [each for each in here.snapshot.recipients.values() if each is not gone]
    told: list[Event] = [PrivateChannelDelete(channel, user_id, others_of(here, user_id))]
    if not left:
        await here.commit(delete=[gone, channel], tell=told)
        purge(here.world, [channel.id])
        forget_settings(here.world, channel.id)
        return
    save: list[Noun] = []
    told.append(ChannelRecipientRemove(channel.id, user_id))
    after = replace(channel, nicks=tuple(each for each in channel.nicks if each[0] != user_id))
    if channel.owner_id == user_id:
        first = min(left, key=lambda each: (each.joined_at_ms, each.user_id))
        after = replace(after, owner_id=first.user_id)
    if after != channel:
        save.append(after)
        told += _updates(here, after, [each.user_id for each in left])
    await here.commit(save=save, delete=[gone], tell=told)
    await write_system_message(here, MessageType.RECIPIENT_REMOVE, mentions=(user_id,))


def _in_group(here: InChannel) -> None:
    if here.channel.type != ChannelType.GROUP_DM:
        raise Refused(WRONG_CHANNEL_TYPE)


def _updates(here: InChannel, after: Channel, user_ids: Sequence[int]) -> list[Event]:
    """Return the event of a changed group for each of these people."""
    return [
        PrivateChannelUpdate(after, each, tuple(i for i in user_ids if i != each))
        for each in user_ids
    ]


def others_of(here: InChannel, user_id: int) -> tuple[int, ...]:
    """Return the other people in the private channel."""
    return tuple(i for i in here.snapshot.recipients if i != user_id)


def shown(here: InChannel, channel: Channel, user_id: int) -> PrivateChannelObject:
    """Render the private channel for one of its recipients."""
    others = [here.world.user(i) for i in others_of(here, user_id)]
    home = here.home
    return private_channel_object(
        channel, others, home.last_id(channel.id), home.last_pin_ms(channel.id)
    )
