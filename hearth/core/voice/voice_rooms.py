"""The permissions of voice rooms, which the API calls temporary channels.

Joining a *lobby*, a voice channel with `creates_rooms`, creates one. Its overwrites are ordinary
ones, but every commit derives them anew from the lobby, the category, the lock and manual edits.
"""

from collections import ChainMap
from collections.abc import Iterable, Sequence
from typing import Annotated, TypeVar

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.guilds.channels import (
    MAX_CHANNEL_OVERWRITES,
    Channel,
    ChannelName,
    ChannelType,
    Overwrite,
    OverwriteType,
    Temporary,
)
from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P, has_message_access
from hearth.core.serialization import Snowflake

T = TypeVar("T")

EMPTY_GRACE_S = 15.0
"""How long a voice room waits for somebody who has hung up."""

RECONNECT_GRACE_S = 120.0
"""How long it waits after a lost connection, a restart or a failover."""

MODERATOR_PERMISSIONS = P.MANAGE_CHANNELS | P.MOVE_MEMBERS | P.MUTE_MEMBERS | P.MODERATE_MEMBERS
"""A member with any of these passes a lock, if they could join without it."""

INHERITED_SETTINGS = (
    "nsfw",
    "rate_limit_per_user",
    "link_previews",
    "voice_encryption",
    "bitrate",
    "video_quality_mode",
    "rtc_region",
)
"""A voice room gets these from its lobby, also when they change there."""

_ACCESS = P.VIEW_CHANNEL | P.CONNECT | P.READ_MESSAGE_HISTORY

_Overwrites = dict[int, Overwrite]


class VoiceRoomPatch(Struct, kw_only=True):
    """Request body for update_temporary_channel."""

    name: ChannelName | UnsetType = UNSET
    user_limit: Annotated[int, Meta(ge=0, le=10_000)] | UnsetType = UNSET
    locked: bool | UnsetType = UNSET
    """True makes guests of everyone in the channel. False clears the guests."""
    guest_ids: Annotated[list[Snowflake], Meta(max_length=250)] | UnsetType = UNSET
    """The members who may join while it is locked."""


def is_lobby(channel: Channel) -> bool:
    """Return whether joining a channel creates a temporary one."""
    return channel.creates_rooms and channel.type == ChannelType.GUILD_VOICE


def new_voice_room(
    snapshot: Snapshot, lobby: Channel, channel_id: int, name: str, creator_id: int
) -> Channel:
    """Return an unlocked channel. It shares the lobby's position, so it is listed below it."""
    channel = Channel(
        id=channel_id,
        guild_id=lobby.guild_id,
        type=ChannelType.GUILD_VOICE,
        name=name,
        position=lobby.position,
        parent_id=lobby.parent_id,
        user_limit=lobby.user_limit,
        temporary=Temporary(lobby_id=lobby.id, creator_id=creator_id),
        **{setting: getattr(lobby, setting) for setting in INHERITED_SETTINGS},
    )
    return _with_derived_overwrites(snapshot, channel)


def without_voice_rooms(snapshot: Snapshot) -> Snapshot:
    """Return a copy for an export or a template."""
    channels = {id: each for id, each in snapshot.channels.items() if each.temporary is None}
    return replace(snapshot, channels=channels)


def without_lock(snapshot: Snapshot, channel: Channel, state: Temporary) -> Channel:
    """Return a voice room as it would be if it were unlocked."""
    unlocked = replace(channel, temporary=replace(state, locked=False))
    return _with_derived_overwrites(snapshot, unlocked)


def with_moderated_fields(before: Snapshot, entity: T, user_id: int) -> T | Channel:
    """Remember which settings of a voice room anybody but its creator changes."""
    if type(entity) is not Channel or (new := entity.temporary) is None:
        return entity
    previous = before.channels.get(entity.id)
    if previous is None or (old := previous.temporary) is None or user_id == old.creator_id:
        return entity
    fields = {*old.moderated_fields}
    if entity.name != previous.name:
        fields.add("name")
    if (entity.user_limit or 0) != (previous.user_limit or 0):
        fields.add("user_limit")
    if new.locked != old.locked or not {*old.guest_ids} <= {*new.guest_ids}:
        fields |= {"locked", "user_limit"}  # A low limit would be another lock.
    return replace(entity, temporary=replace(new, moderated_fields=tuple(sorted(fields))))


def derive_voice_rooms(
    before: Snapshot, save: Sequence[object], delete: Sequence[object]
) -> list[Channel]:
    """Return the voice rooms that a commit saves or affects, as they must be afterward."""
    touched = _touched_ids(before, [*save, *delete])
    if not touched:
        return []
    saved = {each.id: each for each in save if type(each) is Channel and not each.is_thread}
    affected = [
        channel
        for channel in ({**before.channels, **saved} if saved else before.channels).values()
        if channel.temporary and not touched.isdisjoint(_source_ids(channel, channel.temporary))
    ]
    if not affected:
        return []
    after = _preview(before, save, delete)
    changed: list[Channel] = []
    for channel in affected:
        if channel.id not in after.channels:
            continue
        derived = _with_derived_overwrites(after, _with_changes(before, after, channel))
        if derived != channel or channel.id in saved:
            changed.append(derived)
    return changed


def _touched_ids(snapshot: Snapshot, entities: Iterable[object]) -> set[int]:
    """Return the IDs of the channels and members. The guild's stands for a role or moderator."""
    guild_id = snapshot.required_guild.id
    ids: set[int] = set()
    for entity in entities:
        if type(entity) is Member:
            ids.add(entity.user_id)
            if any(_role_permissions(snapshot, id) & MODERATOR_PERMISSIONS for id in entity.roles):
                ids.add(guild_id)
        elif type(entity) is Role:
            ids.add(guild_id)
        elif type(entity) is Channel and not entity.is_thread:
            ids.add(entity.id)
    return ids


def _source_ids(channel: Channel, state: Temporary) -> list[int | None]:
    ids = [channel.id, channel.guild_id, channel.parent_id, state.lobby_id]
    if state.locked:
        ids += [state.creator_id, *state.guest_ids, *(each.id for each in channel.overwrites)]
    return ids


def _preview(before: Snapshot, save: Sequence[object], delete: Sequence[object]) -> Snapshot:
    """Return the parts of the next snapshot that permissions depend on, and change nothing."""
    channels, roles = dict(before.channels), dict(before.roles)
    members: dict[int, Member] = {}
    for entity in save:
        if type(entity) is Channel:
            channels[entity.id] = entity
        elif type(entity) is Role:
            roles[entity.id] = entity
        elif type(entity) is Member:
            members[entity.user_id] = entity
    for entity in delete:
        if type(entity) is Channel:
            channels.pop(entity.id, None)
        elif type(entity) is Role:
            roles.pop(entity.id, None)
    after = replace(before, channels=channels, roles=roles)
    after.members = ChainMap(members, before.members)
    gone = {entity.user_id for entity in delete if type(entity) is Member}
    for channel in channels.values() if gone else ():
        if state := channel.temporary:
            guest_ids = tuple(id for id in state.guest_ids if id not in gone)
            creator_id = None if state.creator_id in gone else state.creator_id
            state = replace(state, guest_ids=guest_ids, creator_id=creator_id)
            channels[channel.id] = replace(channel, temporary=state)
    return after


def _with_changes(before: Snapshot, after: Snapshot, channel: Channel) -> Channel:
    """Take over the lobby's changed settings, and remember manual changes of overwrites."""
    channel, previous = after.channels[channel.id], before.channels.get(channel.id)
    state = channel.temporary
    assert state is not None
    old_lobby, lobby = before.channels.get(state.lobby_id), after.channels.get(state.lobby_id)
    if old_lobby is not None and lobby is not None:
        for setting in INHERITED_SETTINGS:
            if getattr(lobby, setting) != getattr(old_lobby, setting):
                channel = replace(channel, **{setting: getattr(lobby, setting)})
    if previous is None:
        return channel
    old, new, edits = _by_id(previous.overwrites), _by_id(channel.overwrites), _by_id(state.edits)
    for target in (old | new).values():
        empty = Overwrite(target.id, target.type)
        was, now = old.get(target.id, empty), new.get(target.id, empty)
        _set_bits(edits, now, was.allow ^ now.allow | was.deny ^ now.deny)
    return replace(channel, temporary=replace(state, edits=_effective(after, edits)))


def _with_derived_overwrites(snapshot: Snapshot, channel: Channel) -> Channel:
    state = channel.temporary
    assert state is not None
    if lobby := snapshot.channels.get(state.lobby_id):
        state = replace(state, lobby_overwrites=lobby.overwrites)
    overwrites = _by_id(state.lobby_overwrites)
    if category := snapshot.channels.get(channel.parent_id or 0):
        _add_category(snapshot, overwrites, category)
    _add_edits(overwrites, state)
    if state.locked:
        _add_lock(snapshot, overwrites, channel, state)
        _add_edits(overwrites, state)
    return replace(channel, temporary=state, overwrites=_effective(snapshot, overwrites))


def _add_category(snapshot: Snapshot, overwrites: _Overwrites, category: Channel) -> None:
    """Add what the lobby leaves unset, unless that could let somebody past the lobby's rules."""
    denied = 0
    for overwrite in overwrites.values():
        denied |= overwrite.deny
    everyone = _role_permissions(snapshot, snapshot.required_guild.id)
    for inherited in category.overwrites:
        own = overwrites.get(inherited.id, Overwrite(inherited.id, inherited.type))
        new_access = _ACCESS & ~(everyone | _role_permissions(snapshot, inherited.id))
        mask = inherited.deny | inherited.allow & ~denied & ~new_access
        _set_bits(overwrites, replace(inherited, allow=inherited.allow & mask), mask & ~own.allow)


def _add_edits(overwrites: _Overwrites, state: Temporary) -> None:
    for edit in state.edits:
        _set_bits(overwrites, edit, edit.allow | edit.deny)


def _add_lock(
    snapshot: Snapshot, overwrites: _Overwrites, channel: Channel, state: Temporary
) -> None:
    """Leave CONNECT only to the guests and moderators who would have it without the lock."""
    guild_id = snapshot.required_guild.id
    unlocked = replace(channel, overwrites=tuple(overwrites.values()))
    user_ids = [state.creator_id or 0, *state.guest_ids]
    uncertain_role_ids: set[int] = set()
    targets = {id: Overwrite(id, OverwriteType.ROLE) for id in snapshot.roles} | overwrites
    for target in targets.values():
        if target.id == guild_id or target.deny & P.CONNECT:
            _set_bits(overwrites, replace(target, allow=0, deny=P.CONNECT), P.CONNECT)
            continue
        _set_bits(overwrites, replace(target, allow=0), P.CONNECT)
        granted = _role_permissions(snapshot, target.id) & ~target.deny | target.allow
        if not granted & MODERATOR_PERMISSIONS:
            continue
        if target.type == OverwriteType.MEMBER:
            user_ids.append(target.id)
        elif _always_connects(snapshot, unlocked, target):
            _set_bits(overwrites, replace(target, allow=P.CONNECT), P.CONNECT)
        else:
            uncertain_role_ids.add(target.id)
    user_ids += _find_holders(snapshot, uncertain_role_ids)
    for user_id in user_ids[:MAX_CHANNEL_OVERWRITES]:
        member = snapshot.members.get(user_id)
        if member is not None and has_message_access(snapshot, member, unlocked, 0):
            _set_bits(overwrites, Overwrite(user_id, OverwriteType.MEMBER, P.CONNECT), P.CONNECT)


def _always_connects(snapshot: Snapshot, channel: Channel, role: Overwrite) -> bool:
    """Return whether a role's members have CONNECT, whichever other roles they have."""
    if role.allow & P.CONNECT:
        return True
    if any(o.type == OverwriteType.ROLE and o.deny & P.CONNECT for o in channel.overwrites):
        return False
    everyone = _role_permissions(snapshot, snapshot.required_guild.id)
    return bool((everyone | _role_permissions(snapshot, role.id)) & P.CONNECT)


def _find_holders(snapshot: Snapshot, role_ids: set[int]) -> list[int]:
    """Return the members of a preview who have one of these roles."""
    if not role_ids:
        return []
    assert isinstance(snapshot.members, ChainMap)
    changed, unchanged = snapshot.members.maps
    ids = [id for id, member in changed.items() if not role_ids.isdisjoint(member.roles)]
    for id, traits in scan_traits(unchanged):
        if traits.roles and id not in changed and not role_ids.isdisjoint(traits.roles):
            ids.append(id)
    return sorted(ids)


def _role_permissions(snapshot: Snapshot, role_id: int) -> int:
    role = snapshot.roles.get(role_id)
    return 0 if role is None else role.permissions


def _by_id(overwrites: Iterable[Overwrite]) -> _Overwrites:
    return {overwrite.id: overwrite for overwrite in overwrites}


def _set_bits(overwrites: _Overwrites, source: Overwrite, mask: int) -> None:
    """Copy the permissions in `mask` from `source` to the overwrite of the same target."""
    old = overwrites.get(source.id, Overwrite(source.id, source.type))
    allow = old.allow & ~mask | source.allow & mask
    overwrites[source.id] = replace(old, allow=allow, deny=old.deny & ~mask | source.deny & mask)


def _effective(snapshot: Snapshot, overwrites: _Overwrites) -> tuple[Overwrite, ...]:
    """Return the overwrites without empty ones and those of deleted roles."""
    return tuple(
        overwrite
        for overwrite in overwrites.values()
        if (overwrite.allow or overwrite.deny)
        and (overwrite.type == OverwriteType.MEMBER or overwrite.id in snapshot.roles)
    )
