"""Describes the difference between two states of a guild as effects that can be undone."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Any, TypeVar

import msgspec
from msgspec import Struct

from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.moderation.retention.models import RetentionRule
from hearth.core.moderation.undo.models import (
    BanChanged,
    ChannelCreated,
    ChannelDeleted,
    Effect,
    FieldChanged,
    HoldersChanged,
    MembersRemoved,
    MessagesMoved,
    ObjectDeleted,
    OverwriteChanged,
    PostMoved,
    RoleCreated,
    RoleDeleted,
    Subject,
)

UndoableEntity = Guild | Channel | Role | Member | Ban
"""The stored types whose changes can be undone."""

EntityChange = tuple[UndoableEntity | RetentionRule | None, UndoableEntity | RetentionRule | None]
"""An object before and after a change. None means that it does not exist."""

GUILD_CHANNEL_FIELDS = tuple(
    name for name in Guild.__struct_fields__ if name.endswith("_channel_id")
)
"""Fields of a guild that contain a channel ID."""

MEMBER_FIELDS = ("nick", "communication_disabled_until_ms", "mute", "deaf")
_CHANNEL_FIELDS = tuple(name for name in Channel.__struct_fields__ if name != "overwrites")

T = TypeVar("T", bound=Struct)


class EffectCollector:
    """Collects the effects of a change, one object at a time."""

    def __init__(self) -> None:
        self._first: list[Effect] = []
        self._changes: list[Effect] = []
        self._last: list[Effect] = []
        self._removed: list[int] = []
        self._holders: defaultdict[tuple[int, bool], list[int]] = defaultdict(list)

    def add(self, pair: EntityChange) -> None:
        """Add the effects of one object's change."""
        match pair:
            case Member() as old, Member() as new:
                self._changes += _diff_fields("member", old.user_id, old, new, MEMBER_FIELDS)
                for role_id in {*old.roles} ^ {*new.roles}:
                    self._holders[role_id, role_id in new.roles].append(old.user_id)
            case Channel() as old, None:
                self._first.append(ChannelDeleted(old.id))
            case Role() as old, None:
                self._first.append(RoleDeleted(old))
            case Ban() as ban, None:
                self._first.append(BanChanged(ban, added=False))
            case None, Ban() as ban:
                self._first.append(BanChanged(ban, added=True))
            case Member() as old, None:
                self._removed.append(old.user_id)
            case None, Channel() as new:
                self._last.append(ChannelCreated(new.id, new.name))
            case None, Role() as new:
                self._last.append(RoleCreated(new.id, new.name))
            case Guild() as old, Guild() as new:
                self._changes += _diff_fields("guild", old.id, old, new, GUILD_CHANNEL_FIELDS)
            case RetentionRule() as old, RetentionRule() as new:
                subject = "channel" if old.channel_id else "guild"
                limits = get_json_field(old, "limits"), get_json_field(new, "limits")
                self._changes.append(
                    FieldChanged(subject, abs(old.target_id), "retention", *limits)
                )
            case Role() as old, Role() as new:
                self._changes += _diff_fields("role", old.id, old, new, Role.__struct_fields__)
            case Channel() as old, Channel() as new:
                self._changes += _diff_fields("channel", old.id, old, new, _CHANNEL_FIELDS)
                self._changes += _diff_overwrites(old, new)
            case _:
                pass

    def add_former_holders(self, role_id: int, user_ids: Sequence[int]) -> None:
        """Add members who lose a role in later batches."""
        if user_ids:
            self._holders[role_id, False] += user_ids

    def finish(self) -> tuple[Effect, ...]:
        """Return the effects in the order in which they must be reverted.

        Deleted objects are restored first, because other effects reference them. Created objects
        are removed last.
        """
        removed = [MembersRemoved(tuple(self._removed))] if self._removed else []
        holders = [HoldersChanged(*key, tuple(ids)) for key, ids in sorted(self._holders.items())]
        return (*self._first, *removed, *self._changes, *holders, *self._last)


def _diff_fields(
    subject: Subject, id: int, old: Struct, new: Struct, names: Iterable[str]
) -> Iterator[FieldChanged]:
    for name in names:
        if getattr(old, name) != getattr(new, name):
            yield FieldChanged(
                subject, id, name, get_json_field(old, name), get_json_field(new, name)
            )


def _diff_overwrites(old: Channel, new: Channel) -> Iterator[OverwriteChanged]:
    if old.overwrites == new.overwrites:
        return
    before = {overwrite.id: overwrite for overwrite in old.overwrites}
    after = {overwrite.id: overwrite for overwrite in new.overwrites}
    for id in sorted(before.keys() | after.keys()):
        if before.get(id) != after.get(id):
            yield OverwriteChanged(old.id, id, before.get(id), after.get(id))


def get_json_field(entity: Struct, field: str) -> Any:
    """Return a field's value in its JSON form."""
    return msgspec.json.decode(msgspec.json.encode(getattr(entity, field)))


def with_json_field(entity: T, field: str, value: Any) -> T:
    """Return a copy with one field set to a value from `get_json_field`."""
    return msgspec.convert({**msgspec.to_builtins(entity), field: value}, type(entity))


def conflict_keys(effect: Effect) -> list[Hashable]:
    """Return the keys that an effect modifies. Two effects conflict if they share a key."""
    match effect:
        case FieldChanged(field="permissions"):
            return [(effect.id, bit) for bit in _bits(effect.old ^ effect.new)]
        case FieldChanged():
            return [(effect.subject, effect.id, effect.field)]
        case OverwriteChanged():
            bits = _bits(changed_bits(effect))
            return [(effect.channel_id, effect.id, bit) for bit in bits]
        case HoldersChanged():
            return [role_holder_key(effect.role_id, user_id) for user_id in effect.user_ids]
        case MembersRemoved():
            return [removal_key(user_id) for user_id in effect.user_ids]
        case BanChanged():
            return [("ban", effect.ban.user_id)]
        case _:
            return []


def role_holder_key(role_id: int, user_id: int) -> Hashable:
    """Return the conflict key for a role assignment."""
    return "holder", role_id, user_id


def removal_key(user_id: int) -> Hashable:
    """Return the conflict key for a membership."""
    return "removed", user_id


def effect_subject_ids(effect: Effect) -> tuple[int, ...]:
    """Return the IDs of the channels, roles and users that an effect is about."""
    match effect:
        case OverwriteChanged():
            return (effect.channel_id,)
        case HoldersChanged():
            return (effect.role_id, *effect.user_ids)
        case MembersRemoved():
            return (*effect.user_ids, *(overwrite.channel_id for overwrite in effect.overwrites))
        case BanChanged():
            return (effect.ban.user_id,)
        case RoleDeleted():
            return (effect.role.id,)
        case ObjectDeleted():
            return (effect.object.id,)
        case MessagesMoved():
            return effect.source_id, effect.target_id
        case PostMoved():
            return effect.id, effect.source_id, effect.target_id
        case _:
            return (effect.id,)


def changed_bits(effect: OverwriteChanged) -> int:
    """Return the permission bits that an effect allowed, denied or cleared."""
    old, new = effect.old, effect.new
    allow = (old.allow if old else 0) ^ (new.allow if new else 0)
    return allow | (old.deny if old else 0) ^ (new.deny if new else 0)


def _bits(mask: int) -> list[int]:
    return [bit for bit in range(mask.bit_length()) if mask >> bit & 1]
