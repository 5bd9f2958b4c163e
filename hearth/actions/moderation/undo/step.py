"""One action while it is taken back in a draft, and the rights that the caller has for that.

Rights are those that the caller has now, in the guild as it is stored. No step of an undo can
therefore give the caller the right to a later step.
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
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.permissions import P, outranks
from hearth.runtime.scopes import GuildScope


def action_conflict_keys(action: ModeratorAction) -> list[Hashable]:
    """Return the spots of an action, and its target, which a creation collides with."""
    keys = [key for effect in action.effects for key in conflict_keys(effect)]
    return keys if action.target_id is None else [action.target_id, *keys]


class LaterChanges:
    """The standing actions that came after the one that is taken back."""

    def __init__(self) -> None:
        self.users_by_key: dict[Hashable, set[int | None]] = {}
        """The users who touched each spot (`core.effects.spots_of`)."""

    def record(self, user_id: int | None, keys: Iterable[Hashable]) -> None:
        """Remember that a user has touched these spots."""
        for key in keys:
            self.users_by_key.setdefault(key, set()).add(user_id)


class UndoStep:
    """Collects how each effect of `action` stands. `overwrite` lets it pass later changes."""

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
        self.effects: list[UndoEffectObject] = []
        self.used_permissions = 0
        """The permissions that the step has asked for."""

    @property
    def is_blocked(self) -> bool:
        """Whether the action must stay whole. Half a role, without its overwrites, would leak."""
        return any(effect.outlook in ("forbidden", "limit") for effect in self.effects)

    @property
    def has_conflict(self) -> bool:
        """Whether an effect stays because of a later change."""
        return any(effect.outlook == "changed" for effect in self.effects)

    @property
    def is_complete(self) -> bool:
        """Whether nothing of the action is left for a later undo.

        An effect that only seems gone returns when a later action is undone. Otherwise, a moderator
        could give a permission, take it away, and undo the first action to hide it from an undo.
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
        """Return whether somebody else has touched one of these spots since."""
        own = {self.action.user_id}
        return any(self._later.users_by_key.get(key, own) - own for key in keys)

    def get_status(
        self, *, allowed: bool, changed: bool = False, fits: bool = True
    ) -> EffectStatus:
        """Return the outlook of an effect that is still there."""
        if not allowed:
            return "forbidden"
        if changed and not self.overwrite:
            return "changed"
        return "ready" if fits else "limit"

    def report(self, kind: str, status: EffectStatus, id: int, **fields: Any) -> bool:
        """Note an effect for the reply; return whether it is to be taken back."""
        self.effects.append(UndoEffectObject(kind=kind, outlook=status, id=str(id), **fields))
        return status == "ready"

    def report_users(
        self, kind: str, users: Mapping[EffectStatus, list[int]], id: int, **fields: Any
    ) -> None:
        """Note an effect on many members, once for each outlook."""
        for status, ids in users.items():
            only = {"user_id": str(ids[0])} if len(ids) == 1 else {}
            self.report(kind, status, id, count=len(ids), **only, **fields)

    def has_permission(self, needs: int, channel_id: int | None = None) -> bool:
        """Return whether the caller has permissions in the guild, or in a channel that they see."""
        self.used_permissions |= needs
        if channel_id is None:
            return self.scope.has_permission(needs)
        needs |= P.VIEW_CHANNEL
        return self.draft.permissions_in(channel_id) & needs == needs

    def outranks(self, target: Member | Role) -> bool:
        """Return whether the caller ranks above a member or role."""
        me = self.scope.member
        return me is None or outranks(self.scope.snapshot, me, target)

    def describe_channel(self, channel: Channel | None) -> dict[str, Any]:
        """Return the name and type of a channel for the reply, if the caller sees the channel."""
        if channel is None or not self.has_permission(0, channel.id):
            return {}
        return {"name": channel.name, "channel_type": channel.type}
