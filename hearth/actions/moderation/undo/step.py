"""The state of one action while it is being reverted in a draft.

Permissions are checked against the stored guild, not the draft, so no step can grant the caller the
permission for a later step.
"""

from collections.abc import Hashable, Iterable, Mapping
from typing import Any

from hearth.actions.moderation.undo.draft import UndoDraft
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.messages.files.assets import Asset
from hearth.core.moderation.undo.effects import conflict_keys, effect_subject_ids, removal_key
from hearth.core.moderation.undo.forms import EffectStatus, UndoEffectObject
from hearth.core.moderation.undo.models import MessagesMoved, ModeratorAction, PostMoved
from hearth.core.permissions import P, outranks
from hearth.runtime.scopes import GuildScope
from hearth.util.batches import paced


def action_conflict_keys(action: ModeratorAction) -> list[Hashable]:
    """Return an action's conflict keys, plus its target ID, which conflicts with a creation."""
    keys = [key for effect in action.effects for key in conflict_keys(effect)]
    return keys if action.target_id is None else [action.target_id, *keys]


class LaterChanges:
    """Tracks actions still in effect that are newer than the one being reverted."""

    def __init__(self) -> None:
        self.users_by_key: dict[Hashable, set[int | None]] = {}
        """The users who modified each key. See `conflict_keys`."""

    async def record(self, user_id: int | None, keys: Iterable[Hashable]) -> None:
        """Record that a user modified these keys."""
        async for key in paced(keys):
            self.users_by_key.setdefault(key, set()).add(user_id)


class UndoStep:
    """Collects the status of each effect of `action`. `overwrite` ignores later changes."""

    def __init__(
        self,
        scope: GuildScope,
        draft: UndoDraft,
        action: ModeratorAction,
        later: LaterChanges,
        *,
        overwrite: bool,
    ) -> None:
        self.scope = scope
        self.draft = draft
        self.action = action
        self.overwrite = overwrite
        self._later = later
        self.members: Mapping[int, Member] = {}
        """The memberships that the action ended, by user ID."""
        self.images: Mapping[str, Asset] = {}
        """The images that the action removed, by path."""
        self.moves: list[MessagesMoved | PostMoved] = []
        """The moves to take back if the step is accepted."""
        self.effects: list[UndoEffectObject] = []
        self.is_hidden = False
        """Whether the action turned out to be one that the caller can't see."""
        self.used_permissions = 0
        """The permissions that this step has checked."""

    @property
    def is_blocked(self) -> bool:
        """Whether the whole step must be dropped.

        A role without its overwrites would leak access.
        """
        return any(effect.outlook in ("forbidden", "limit") for effect in self.effects)

    @property
    def has_conflict(self) -> bool:
        """Whether a later change prevents reverting an effect."""
        return any(effect.outlook == "changed" for effect in self.effects)

    @property
    def is_complete(self) -> bool:
        """Whether nothing of the action remains to be undone.

        An effect that appears to be gone can return when a later action is undone. Without this
        check, a moderator could grant a permission, revoke it, and undo the grant to hide it from a
        later undo.
        """
        action, later = self.action, self._later.users_by_key
        statuses = {effect.outlook for effect in self.effects}
        if "done" in statuses and any(
            action.user_id in later.get(s, ()) for s in action_conflict_keys(action)
        ):
            return False
        if "gone" in statuses:
            ids = [id for effect in action.effects for id in effect_subject_ids(effect)]
            if any(id in later or removal_key(id) in later for id in ids):
                return False
        return not self.has_conflict

    def conflicts_with(self, keys: Iterable[Hashable]) -> bool:
        """Return whether another user has since modified any of these keys."""
        own_ids = {self.action.user_id}
        return any(self._later.users_by_key.get(key, own_ids) - own_ids for key in keys)

    def get_status(
        self, *, allowed: bool, changed: bool = False, fits: bool = True
    ) -> EffectStatus:
        """Return the status of an effect that is still in place."""
        if not allowed:
            return "forbidden"
        if changed and not self.overwrite:
            return "changed"
        return "ready" if fits else "limit"

    def report(self, kind: str, status: EffectStatus, id: int, **fields: Any) -> bool:
        """Add an effect to the response. Return whether it should be reverted."""
        self.effects.append(UndoEffectObject(kind=kind, outlook=status, id=str(id), **fields))
        return status == "ready"

    def report_users(
        self, kind: str, users: Mapping[EffectStatus, list[int]], id: int, **fields: Any
    ) -> None:
        """Report an effect on many members, grouped by status."""
        for status, ids in users.items():
            single_user = {"user_id": str(ids[0])} if len(ids) == 1 else {}
            self.report(kind, status, id, count=len(ids), **single_user, **fields)

    def has_permission(self, needs: int, channel_id: int | None = None) -> bool:
        """Return whether the caller has permissions in the guild, or in a channel that they see."""
        self.used_permissions |= needs
        if channel_id is None:
            return self.scope.has_permission(needs)
        needs |= P.VIEW_CHANNEL
        return self.draft.permissions_in(channel_id) & needs == needs

    def outranks(self, target: Member | Role) -> bool:
        """Return whether the caller ranks above a member or role."""
        actor = self.scope.member
        return actor is None or outranks(self.scope.snapshot, actor, target)

    def describe_channel(self, channel: Channel | None) -> dict[str, Any]:
        """Return the name and type of a channel for the response, if the caller sees the
        channel.
        """
        if channel is None or not self.has_permission(0, channel.id):
            return {}
        return {"name": channel.name, "channel_type": channel.type}
