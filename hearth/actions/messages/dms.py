"""DMs and group DMs (Discord reference, "User" and "Channel").

discord-userdoccers, "Channels", documents the routes that only user clients call.
"""

import asyncio
from collections.abc import Iterable, Mapping, Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.dm_access import (
    OpenDmRequest,
    open_dm_for,
)
from hearth.actions.messages.e2ee.checks import verify_roster
from hearth.actions.messages.files.assets import ImageChange, prepare_image_change
from hearth.actions.messages.settings_cleanup import start_settings_cleanup
from hearth.actions.messages.system_messages import (
    system_message_step,
)
from hearth.core.commits import Entity
from hearth.core.errors import (
    BOTS_ONLY,
    CANNOT_MESSAGE_USER,
    ENCRYPTED_ONLY,
    INVALID_OAUTH2_TOKEN,
    INVALID_RECIPIENTS,
    KEYS_CHANGED,
    MAX_RECIPIENTS,
    NOT_ENCRYPTED,
    UNKNOWN_CHANNEL,
    UNKNOWN_USER,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    ApiError,
)
from hearth.core.events.base import Event
from hearth.core.guilds.channels import Channel, ChannelPatch, ChannelType
from hearth.core.guilds.display_names import clean_name
from hearth.core.idempotency import Creation
from hearth.core.messages.dms.events import (
    ChannelRecipientAdd,
    ChannelRecipientRemove,
    DmChannelCreate,
    DmChannelDelete,
    DmChannelUpdate,
)
from hearth.core.messages.dms.models import (
    MAX_GROUP_RECIPIENTS,
    DmChannel,
    DmChannelObject,
    DmCreateForm,
    Recipient,
    RecipientPut,
    dm_channel_object,
    dm_pair_key,
)
from hearth.core.messages.models import MessageType
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.text.unicode import truncate
from hearth.core.users.models import User
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.maintenance import purge_channels
from hearth.runtime.moderation.dm_gate import (
    can_send_dm,
    dm_denied_error,
    hide_presence,
    preload_dm_checks,
)
from hearth.runtime.oauth import require_grantor
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, Params, Scope, UserScope

BOT_GROUP_RATE = Rate(10, per=600)
"""Rate limit for the groups that a bot creates."""


def _is_group(params: Params, body: DmCreateForm) -> bool:
    return bool(body.access_tokens) or len(body.user_ids) > 1


async def _replay_group(scope: Scope, id: str, body: object) -> object:
    """Return the group that an earlier attempt has created."""
    params = {"channel_id": int(id)}
    result = await dispatch_operation(
        scope.runtime, OPERATIONS["get_channel"], scope.caller, params
    )
    return result.value


@operation(
    "POST",
    "/users/@me/channels",
    rate=Rate(10, per=10),
    retry=Creation(Channel, _replay_group, applies=_is_group),
)
async def create_dm(scope: UserScope, body: DmCreateForm) -> DmChannelObject:
    """Open the DM with a user, or create a group. Others see a DM after its first message."""
    runtime = scope.runtime
    caller_id = scope.caller.user_id
    recipient_ids = [user_id for user_id in body.user_ids if user_id != caller_id]
    if len(recipient_ids) == 1 and not body.access_tokens:
        return await _open_dm(scope, recipient_ids[0])
    await runtime.load_users([caller_id, *recipient_ids])
    if body.access_tokens:
        return await _create_bot_group(scope, body.access_tokens, body.nicks or {})
    if not recipient_ids:
        raise _invalid_recipient_error(scope)
    if scope.caller.kind == "bot":
        raise ApiError(USERS_ONLY)
    others = [
        user for user_id in recipient_ids if (user := runtime.cached_account(user_id)) is not None
    ]
    return await _create_group(runtime, caller_id, recipient_ids, others)


def _invalid_recipient_error(scope: UserScope) -> ApiError:
    return ApiError(CANNOT_MESSAGE_USER if scope.caller.kind == "bot" else INVALID_RECIPIENTS)


async def _open_dm(scope: UserScope, other_id: int) -> DmChannelObject:
    """Show the DM of two users in the caller's list; create it if there is none."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    existing = await _find_dm_and_load_users(runtime, caller_id, other_id)
    other = runtime.cached_account(other_id)
    if other is None or (scope.caller.kind == "bot" and other.bot):
        raise _invalid_recipient_error(scope)
    if existing is None:
        channel = await _build_dm(runtime, _make_dm_id(runtime, caller_id), caller_id, other_id)
        try:
            return await _create_and_open(runtime, channel, [caller_id], closed_ids=[other_id])
        except ConflictError:
            existing = await _require_concurrent_dm(runtime, caller_id, other_id)
    return await open_dm_for(runtime, existing, [caller_id])


async def _find_dm_and_load_users(runtime: Runtime, caller_id: int, other_id: int) -> int | None:
    pair = dm_pair_key(caller_id, other_id)
    if runtime.relationships.is_cached(caller_id, other_id):  # Tasks would gain nothing.
        await runtime.load_users([caller_id, other_id])
        return await runtime.metadata.dm_by_pair(pair)
    _, _, dm_id = await asyncio.gather(
        preload_dm_checks(runtime, caller_id, other_id),  # A message usually follows.
        runtime.load_users([caller_id, other_id]),
        runtime.metadata.dm_by_pair(pair),
    )
    return dm_id


async def get_or_create_dm(runtime: Runtime, caller_id: int, other_id: int) -> int:
    """Return the ID of the DM of two users. If there is none, create one that no list shows."""
    existing = await runtime.metadata.dm_by_pair(dm_pair_key(caller_id, other_id))
    if existing is not None:
        return existing
    channel = await _build_dm(runtime, runtime.make_id(), caller_id, other_id)
    recipients = _new_recipients(runtime, channel.id, [caller_id, other_id])
    try:
        await runtime.save([channel, *recipients], aggregate_id=channel.id)
    except ConflictError:
        return await _require_concurrent_dm(runtime, caller_id, other_id)
    return channel.id


def _make_dm_id(runtime: Runtime, creator_id: int) -> int:
    """Return an ID that the creator's leader leads. A bot's DMs are too many for one partition."""
    if runtime.user(creator_id).bot:
        return runtime.make_id()
    return runtime.make_colocated_id(creator_id)


async def _build_dm(runtime: Runtime, channel_id: int, caller_id: int, other_id: int) -> Channel:
    if runtime.user(other_id).is_deleted:
        raise await dm_denied_error(runtime, runtime.user(caller_id), runtime.user(other_id))
    pair = dm_pair_key(caller_id, other_id)
    return Channel(id=channel_id, guild_id=None, type=ChannelType.DM, name="", pair=pair)


async def _require_concurrent_dm(runtime: Runtime, caller_id: int, other_id: int) -> int:
    """Return the ID of the DM that has caused a conflict. Pairs are unique."""
    existing = await runtime.metadata.dm_by_pair(dm_pair_key(caller_id, other_id))
    if existing is None:
        raise ApiError(INVALID_RECIPIENTS)
    return existing


async def _create_group(
    runtime: Runtime, caller_id: int, recipient_ids: Sequence[int], others: Sequence[User]
) -> DmChannelObject:
    if len(others) < len(recipient_ids):
        raise ApiError(INVALID_RECIPIENTS)
    if len(recipient_ids) >= MAX_GROUP_RECIPIENTS:
        raise ApiError(MAX_RECIPIENTS)
    checks = (_require_addable(runtime, runtime.user(caller_id), other) for other in others)
    # The first recipient's error wins, whichever check ends first.
    for error in await asyncio.gather(*checks, return_exceptions=True):
        if error is not None:
            raise error
    return await _open_group(runtime, caller_id, recipient_ids)


async def _create_bot_group(
    scope: UserScope, tokens: Sequence[str], nicks: Mapping[str, str | None]
) -> DmChannelObject:
    """Create a group of a bot and the users who gave it these tokens."""
    if len({*tokens}) >= MAX_GROUP_RECIPIENTS:
        raise ApiError(MAX_RECIPIENTS)
    recipient_ids = [
        *{await _resolve_join_token(scope, token): None for token in dict.fromkeys(tokens)}
    ]
    scope.rate_limit("create_dm group", BOT_GROUP_RATE)
    nick_pairs = ((id, truncate(clean_name(nicks.get(str(id)) or ""), 32)) for id in recipient_ids)
    return await _open_group(
        scope.runtime, scope.caller.user_id, recipient_ids, [n for n in nick_pairs if n[1]]
    )


async def _resolve_join_token(scope: Scope, token: str) -> int:
    """Return the user who gave the calling bot this token with `gdm.join`, or reject."""
    if scope.caller.kind != "bot":
        raise ApiError(BOTS_ONLY)
    user_id = await require_grantor(scope.runtime, scope.caller.user_id, token, "gdm.join")
    if await scope.runtime.relationships.is_blocked(scope.caller.user_id, user_id):
        raise ApiError(CANNOT_MESSAGE_USER)
    return user_id


async def _open_group(
    runtime: Runtime,
    caller_id: int,
    recipient_ids: Sequence[int],
    nicks: Sequence[tuple[int, str]] = (),
) -> DmChannelObject:
    channel_id = _make_dm_id(runtime, caller_id)
    kind = ChannelType.GROUP_DM
    channel = Channel(
        id=channel_id, guild_id=None, type=kind, name="", owner_id=caller_id, nicks=(*nicks,)
    )
    return await _create_and_open(runtime, channel, [caller_id, *recipient_ids])


async def _create_and_open(
    runtime: Runtime, channel: Channel, user_ids: list[int], closed_ids: Sequence[int] = ()
) -> DmChannelObject:
    """Store a new DM that the lists of `user_ids` show. Return it as the first of them sees it."""
    # Open it in the same commit, or a crash could leave it in nobody's list.
    recipients = tuple(
        replace(recipient, open=recipient.user_id in user_ids)
        for recipient in _new_recipients(runtime, channel.id, sorted([*user_ids, *closed_ids]))
    )
    step = Step("open_private_channel", {"channel_id": channel.id}, OpenDmRequest(user_ids, True))
    with runtime.outbox.on_failure(user_ids[0], step) as entries:
        await runtime.save_dm(DmChannel(channel, recipients), store_only=entries)
        return await open_dm_for(runtime, channel.id, user_ids, new=True)


async def _require_addable(runtime: Runtime, inviter: User, other: User) -> None:
    """Raise unless `inviter` may add `other` to a group. Discord allows this to friends only."""
    if other.bot:
        raise ApiError(INVALID_RECIPIENTS)
    dm = await runtime.metadata.dm_by_pair(dm_pair_key(inviter.id, other.id))
    if not await can_send_dm(runtime, inviter, other, dm):
        raise await dm_denied_error(runtime, inviter, other)


def _new_recipients(runtime: Runtime, channel_id: int, user_ids: Sequence[int]) -> list[Recipient]:
    now = runtime.wall_ms()
    return [Recipient(channel_id=channel_id, user_id=i, joined_at_ms=now) for i in user_ids]


@operation(lock="call")
async def open_private_channel(scope: ChannelScope, body: OpenDmRequest) -> DmChannelObject:
    """Add a DM to the lists of `user_ids`, and return it as the first of them sees it.

    A `new` channel is already listed, so this only publishes the events.
    """
    recipients = scope.snapshot.recipients
    known = [recipients[user_id] for user_id in body.user_ids if user_id in recipients]
    if not known:
        raise ApiError(UNKNOWN_CHANNEL)
    if body.new:  # A retry must not show a DM that its user has closed since.
        appearing = [recipient for recipient in known if recipient.open]
    else:
        appearing = [recipient for recipient in known if not recipient.open]
    events = [
        DmChannelCreate(
            scope.channel, recipient.user_id, other_recipient_ids(scope, recipient.user_id)
        )
        for recipient in appearing
    ]
    listed = [replace(recipient, open=True) for recipient in known]
    if body.greeting_only is not None:
        listed = [replace(recipient, greeting_only=body.greeting_only) for recipient in listed]
    if body.new:
        scope.publish(events)
    elif changed := [recipient for recipient in listed if recipient not in known]:
        await scope.commit(save=changed, events=events)
    return render_dm(scope, scope.channel, known[0].user_id)


@operation("GET", "/users/@me/channels", extension=True)
async def list_private_channels(scope: UserScope) -> list[DmChannelObject]:
    """List the caller's open DMs and group DMs by ID. Always empty for bots."""
    if scope.caller.kind == "bot":
        return []
    caller_id = scope.caller.user_id
    return render_dms(scope.runtime, caller_id, await load_open_dms(scope.runtime, caller_id))


async def load_open_dms(runtime: Runtime, caller_id: int) -> list[DmChannel]:
    """Return the DMs in a user's list by ID, and load their recipients and heads."""
    dms = await runtime.metadata.open_dms(caller_id)
    await runtime.load_users({r.user_id for dm in dms for r in dm.recipients})
    await runtime.log.load_heads([dm.channel.id for dm in dms])
    return dms


def render_dms(
    runtime: Runtime, caller_id: int, found: Iterable[DmChannel]
) -> list[DmChannelObject]:
    """Render the DMs of a user's list, each with its newest message ID."""
    return [
        dm_channel_object(
            dm.channel,
            [runtime.user(r.user_id) for r in dm.recipients if r.user_id != caller_id],
            runtime.log.last_id(dm.channel.id),
            runtime.log.last_pin_ms(dm.channel.id),
        )
        for dm in found
    ]


@operation("PUT", "/channels/{channel_id}/recipients/{user_id}", lock="call", status=201)
async def add_group_dm_user(
    scope: ChannelScope, user_id: int, body: RecipientPut
) -> DmChannelObject | None:
    """Add a user to a group. For a DM that isn't encrypted, create a new group of the three."""
    if scope.channel.type != ChannelType.DM:
        _require_group_dm(scope)
    runtime = scope.runtime
    if user_id in scope.snapshot.recipients:
        return None
    await runtime.load_users([user_id])
    user = runtime.cached_account(user_id)
    if user is None:
        raise ApiError(UNKNOWN_USER)
    if body.roster is not None and scope.channel.roster is None:
        raise ApiError(NOT_ENCRYPTED)
    if scope.channel.type == ChannelType.DM:
        if scope.caller.kind == "bot":
            raise ApiError(USERS_ONLY)
        if scope.channel.roster is not None:
            raise ApiError(ENCRYPTED_ONLY)  # The new group would be plain.
        recipient_ids = [*other_recipient_ids(scope, scope.caller.user_id), user_id]
        return await _create_group(
            runtime, scope.caller.user_id, recipient_ids, [*map(runtime.user, recipient_ids)]
        )
    if len(scope.snapshot.recipients) >= MAX_GROUP_RECIPIENTS:
        raise ApiError(MAX_RECIPIENTS)
    channel, others = scope.channel, tuple(scope.snapshot.recipients)
    if scope.caller.kind == "bot" or body.access_token:
        if await _resolve_join_token(scope, body.access_token or "") != user_id:
            raise ApiError(INVALID_OAUTH2_TOKEN)
        if body.nick:
            channel = replace(channel, nicks=(*channel.nicks, (user_id, body.nick)))
    else:
        await _require_addable(runtime, runtime.user(scope.caller.user_id), user)
    rosters: list[Entity] = []
    if channel.roster is not None:
        if body.roster is None:
            raise ApiError(KEYS_CHANGED)
        roster = await verify_roster(scope, body.roster, new_user_id=user_id)
        channel = replace(channel, roster=roster.hash)
        rosters.append(roster)
    is_changed = channel != scope.channel
    (recipient,) = _new_recipients(runtime, channel.id, [user_id])
    # Replicas may not have loaded the user yet. Only the user's leader may store that row.
    scope.publish((), save=[user])
    notice = system_message_step(scope, channel.id, MessageType.RECIPIENT_ADD, mentions=(user_id,))
    await scope.commit(
        save=[replace(recipient, open=True), *([channel] if is_changed else [])],
        events=[
            DmChannelCreate(channel, user_id, others),
            ChannelRecipientAdd(channel.id, user_id),
            *(dm_update_events(channel, [*others, user_id]) if is_changed else []),
        ],
        store_only=rosters,
        then=[notice],
    )
    return None


@operation("DELETE", "/channels/{channel_id}/recipients/{user_id}", lock="call")
async def delete_group_dm_user(scope: ChannelScope, user_id: int) -> None:
    """Leave a group, or remove a user as its owner."""
    _require_group_dm(scope)
    if user_id != scope.caller.user_id:
        scope.require(P.KICK_MEMBERS)
    if user_id not in scope.snapshot.recipients:
        raise ApiError(UNKNOWN_USER)
    await _remove_recipient(scope, user_id)


async def update_group_dm(scope: ChannelScope, body: ChannelPatch) -> DmChannelObject:
    """Update a group's name, icon or owner. Only the owner can transfer ownership."""
    _require_group_dm(scope)
    before = after = scope.channel
    caller_id = scope.caller.user_id
    if body.name is not UNSET:
        after = replace(after, name=(body.name or "").strip())
    if body.owner is not UNSET and body.owner != before.owner_id:
        scope.require(P.KICK_MEMBERS)
        if body.owner not in scope.snapshot.recipients:
            raise ApiError(INVALID_RECIPIENTS)
        after = replace(after, owner_id=body.owner)
    icon = ImageChange(before.icon, [], [])
    if body.icon is not UNSET:
        path = f"channel-icons/{before.id}"
        icon = await prepare_image_change(scope, "icon", body.icon, path, channel_id=before.id)
        after = replace(after, icon=icon.hash)
    if after != before:
        notices: list[Step] = []
        if after.name != before.name:
            kind = MessageType.CHANNEL_NAME_CHANGE
            notices.append(system_message_step(scope, after.id, kind, content=after.name))
        if after.icon != before.icon:
            notices.append(system_message_step(scope, after.id, MessageType.CHANNEL_ICON_CHANGE))
        await scope.commit(
            save=[after],
            delete=icon.delete,
            store_only=icon.save,
            events=dm_update_events(after, list(scope.snapshot.recipients)),
            then=notices,
        )
    return render_dm(scope, after, caller_id)


async def leave_dm(scope: ChannelScope) -> DmChannelObject:
    """Hide a DM from the caller's list until the next message, or leave a group for good."""
    caller_id = scope.caller.user_id
    rendered = render_dm(scope, scope.channel, caller_id)
    if scope.channel.type == ChannelType.GROUP_DM:
        await _remove_recipient(scope, caller_id)
        return rendered
    own_recipient = scope.snapshot.recipients[caller_id]
    if own_recipient.open:
        other_ids = other_recipient_ids(scope, caller_id)
        events: list[Event] = [DmChannelDelete(scope.channel, caller_id, other_ids)]
        for other_id in other_ids:
            events += await hide_presence(scope.runtime, caller_id, other_id)
        await scope.commit(save=[replace(own_recipient, open=False)], events=events)
    return rendered


async def _remove_recipient(scope: ChannelScope, user_id: int) -> None:
    """Remove a user from a group. If the owner leaves, the oldest member becomes the owner.

    The messages stay until the last user has left.
    """
    channel = scope.channel
    removed = scope.snapshot.recipients[user_id]
    remaining = [
        recipient for recipient in scope.snapshot.recipients.values() if recipient is not removed
    ]
    events: list[Event] = [DmChannelDelete(channel, user_id, other_recipient_ids(scope, user_id))]
    if not remaining:
        await scope.commit(delete=[removed, channel], events=events)
        purge_channels(scope.runtime, [channel.id])
        start_settings_cleanup(scope.runtime, channel.id)
        return
    save: list[Entity] = []
    events.append(ChannelRecipientRemove(channel.id, user_id))
    after = replace(channel, nicks=tuple(nick for nick in channel.nicks if nick[0] != user_id))
    if channel.owner_id == user_id:
        first = min(remaining, key=lambda other: (other.joined_at_ms, other.user_id))
        after = replace(after, owner_id=first.user_id)
    if after != channel:
        save.append(after)
        events += dm_update_events(after, [other.user_id for other in remaining])
    notice = system_message_step(
        scope, channel.id, MessageType.RECIPIENT_REMOVE, mentions=(user_id,)
    )
    await scope.commit(save=save, delete=[removed], events=events, then=[notice])


def _require_group_dm(scope: ChannelScope) -> None:
    if scope.channel.type != ChannelType.GROUP_DM:
        raise ApiError(WRONG_CHANNEL_TYPE)


def dm_update_events(after: Channel, user_ids: Sequence[int]) -> list[Event]:
    """Return a CHANNEL_UPDATE event for each of these users."""
    return [
        DmChannelUpdate(after, user_id, tuple(i for i in user_ids if i != user_id))
        for user_id in user_ids
    ]


def other_recipient_ids(scope: ChannelScope, user_id: int) -> tuple[int, ...]:
    """Return the other users in the DM."""
    return tuple(i for i in scope.snapshot.recipients if i != user_id)


def render_dm(scope: ChannelScope, channel: Channel, user_id: int) -> DmChannelObject:
    """Render the DM for one of its recipients."""
    others = [scope.runtime.user(i) for i in other_recipient_ids(scope, user_id)]
    aggregate = scope.aggregate
    return dm_channel_object(
        channel, others, aggregate.last_id(channel.id), aggregate.last_pin_ms(channel.id)
    )
