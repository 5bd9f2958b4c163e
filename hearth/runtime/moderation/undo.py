"""Records moderators' commits so that they can be undone.

A commit rule calls this for every commit with an audit entry, so no operation can forget to.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.member_overwrites import revocations
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.undo.effects import EffectCollector, EntityChange, UndoableEntity
from hearth.core.moderation.undo.models import (
    DeletedChannel,
    Effect,
    MembersRemoved,
    ModeratorAction,
    ObjectDeleted,
    OverwriteChanged,
    RestorableObject,
    RetainedBlob,
    RetainedMember,
)
from hearth.core.voice.soundboard import Sound
from hearth.runtime.member_scans import find_role_holders
from hearth.runtime.runtime import Runtime
from hearth.util.batches import paced

PER_USER_ACTIONS = frozenset({20, 22, 23, 24, 25})
"""Audit entry types with one action per user: kick, ban, unban, member update, role update."""

PER_COMMIT_ACTIONS = frozenset({10, 11, 12, 13, 14, 15, 21, 30, 31, 32, 112})
"""Types whose commit is one action: channels, overwrites, prune, roles, a deleted thread."""


class _LostAccess:
    """The thread memberships (even archived) and the overwrites that removed members lose."""

    def __init__(
        self, threads: Iterable[tuple[int, int]], overwrites: Iterable[OverwriteChanged]
    ) -> None:
        self._threads = defaultdict[int, list[tuple[int, int]]](list)
        self._overwrites = defaultdict[int, list[OverwriteChanged]](list)
        for thread_id, user_id in threads:
            self._threads[user_id].append((thread_id, user_id))
        for change in overwrites:
            self._overwrites[change.id].append(change)

    def add_to(self, effect: Effect) -> Effect:
        """Return an effect with what its own members lose."""
        if not isinstance(effect, MembersRemoved):
            return effect
        user_ids = sorted(effect.user_ids)
        return replace(
            effect,
            threads=tuple(each for id in user_ids for each in self._threads.get(id, ())),
            overwrites=tuple(each for id in user_ids for each in self._overwrites.get(id, ())),
        )


async def record_commit(
    runtime: Runtime,
    before: Snapshot,
    entries: Sequence[AuditEntry],
    save: Sequence[Entity],
    delete: Sequence[Entity],
) -> list[Entity]:
    """Return the rows that make a commit undoable. An action has the ID of its first entry."""
    for deleted in delete[:1]:
        if isinstance(deleted, RestorableObject) and entries[0].target_id == deleted.id:
            return await _record_deletion(runtime, _action_from_entry(entries[0]), deleted)
    entries = [
        entry for entry in entries if entry.action_type in PER_USER_ACTIONS | PER_COMMIT_ACTIONS
    ]
    if not entries:
        return []
    pairs: list[EntityChange] = [
        (_current_state(before, saved_entity), saved_entity)
        for saved_entity in save
        if isinstance(saved_entity, UndoableEntity)
    ]
    pairs += [
        (saved_entity, None) for saved_entity in delete if isinstance(saved_entity, UndoableEntity)
    ]
    if entries[0].action_type in PER_COMMIT_ACTIONS:
        if any(_is_bot_role(pair) for pair in pairs):
            return []  # A bot joined or left, which only its owner can redo.
        collector = EffectCollector()
        for role in delete:
            if isinstance(role, Role):
                collector.add_former_holders(role.id, await find_role_holders(before, role.id))
        return await record_action(runtime, _action_from_entry(entries[0]), pairs, collector)
    by_user: defaultdict[int, list[EntityChange]] = defaultdict(list)
    for pair in pairs:
        if isinstance(entity := pair[0] or pair[1], Member | Ban):
            by_user[entity.user_id].append(pair)
    lost = await _find_lost_access(runtime, before.required_guild.id, pairs)
    rows: list[Entity] = []
    for entry in entries:
        own_profile = entry.action_type == 24 and entry.target_id == entry.user_id
        if entry.action_type in PER_USER_ACTIONS and not own_profile:
            own_pairs = by_user.pop(entry.target_id or 0, ())
            rows += await record_action(runtime, _action_from_entry(entry), own_pairs, lost=lost)
    return rows


async def _record_deletion(
    runtime: Runtime, action: ModeratorAction, deleted: RestorableObject
) -> list[Entity]:
    """Return the rows that bring an object back, with its file. An operator's deletion is final."""
    if action.user_id is None:
        return []
    match deleted:
        case Emoji():
            effect, path = ObjectDeleted(emoji=deleted), f"emojis/{deleted.id}"
        case Sticker():
            effect, path = ObjectDeleted(sticker=deleted), f"stickers/{deleted.id}"
        case Sound():
            effect, path = ObjectDeleted(sound=deleted), deleted.path
        case AutomodRule():
            effect, path = ObjectDeleted(rule=deleted), None
        case ScheduledEvent():
            rsvps = tuple(await runtime.metadata.event_attendances(deleted.id))
            effect, path = ObjectDeleted(event=deleted, attendances=rsvps), deleted.cover_path
    rows: list[Entity] = [replace(action, effects=(effect,))]
    if path and (file := await runtime.metadata.asset(path)):
        rows.append(RetainedBlob(action_id=action.id, name=path, blob=file.blob, asset=file))
    return rows


async def record_action(
    runtime: Runtime,
    action: ModeratorAction,
    pairs: Sequence[EntityChange],
    collector: EffectCollector | None = None,
    lost: _LostAccess | None = None,
) -> list[Entity]:
    """Return the action for the changes in `pairs`, if any, with its retained data.

    The actions of one commit share `lost`, which takes a query.
    """
    lost = lost or await _find_lost_access(runtime, action.guild_id, pairs)
    collector = collector or EffectCollector()
    rows: list[Entity] = []
    paths: list[str] = []
    async for pair in paced(pairs):
        collector.add(pair)
        match pair:
            case Channel() as channel, None:
                rows.append(DeletedChannel(channel_id=channel.id, action_id=action.id))
            case Member() as member, None if not runtime.user(member.user_id).bot:
                guild_id, user_id = member.guild_id, member.user_id
                rows.append(
                    RetainedMember(
                        action_id=action.id, guild_id=guild_id, user_id=user_id, member=member
                    )
                )
                hashes = {"avatars": member.avatar, "banners": member.banner}
                paths += [
                    f"guilds/{guild_id}/users/{user_id}/{kind}" for kind in hashes if hashes[kind]
                ]
            case Role() as role, after if role.icon and role.icon != getattr(after, "icon", None):
                paths.append(icon_path(role.id))
            case _:
                pass
    effects = [lost.add_to(effect) for effect in collector.finish()]
    if not effects:
        return []
    assets = filter(None, [await runtime.metadata.asset(path) for path in paths])
    return [replace(action, effects=tuple(effects)), *rows] + [
        RetainedBlob(action_id=action.id, name=a.path, blob=a.blob, user_id=a.user_id, asset=a)
        for a in assets
    ]


async def _find_lost_access(
    runtime: Runtime, guild_id: int, pairs: Sequence[EntityChange]
) -> _LostAccess:
    user_ids = {old.user_id for old, new in pairs if isinstance(old, Member) and new is None}
    if not user_ids:
        return _LostAccess([], [])
    joined = await runtime.metadata.threads_joined_by(guild_id, user_ids)
    snapshot = (await runtime.load_aggregate(guild_id)).snapshot
    return _LostAccess(
        joined, revocations(snapshot.channels.values() if snapshot else (), user_ids)
    )


def icon_path(role_id: int) -> str:
    """Return the `Asset` path for a role icon."""
    return f"role-icons/{role_id}"


def _action_from_entry(entry: AuditEntry) -> ModeratorAction:
    return ModeratorAction(
        id=entry.id,
        guild_id=entry.guild_id,
        user_id=entry.user_id,
        action_type=entry.action_type,
        target_id=entry.target_id,
        reason=entry.reason,
    )


def _current_state(snapshot: Snapshot, part: UndoableEntity) -> UndoableEntity | None:
    """Return the state of an object before it is saved. A saved ban is always new."""
    match part:
        case Guild():
            return snapshot.guild
        case Channel():
            return snapshot.channels.get(part.id)
        case Role():
            return snapshot.roles.get(part.id)
        case Member():
            member = snapshot.members.get(part.user_id)
            return member and snapshot.without_deleted_roles(member)
        case Ban():
            return None


def _is_bot_role(pair: EntityChange) -> bool:
    """Return whether the role of a bot is created or deleted."""
    entity = pair[0] or pair[1]
    return None in pair and isinstance(entity, Role) and entity.managed
