"""One action while it is taken back in a draft, and the rights that the caller has for that.

Rights are those that the caller has now, in the guild as it is stored. No step of an undo can
therefore give the caller the right to a later step.
"""

from collections.abc import Hashable, Iterable, Mapping
from typing import Any

from hearth.actions.moderation.draft import Draft
from hearth.core.effects import removal_spot, spots_of, subjects_of
from hearth.core.models.assets import Asset
from hearth.core.models.channels import Channel
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.undo import ModeratorAction
from hearth.core.models.undo_forms import EffectObject, Outlook
from hearth.core.permissions import P, outranks
from hearth.world.scopes import InGuild


def touched(action: ModeratorAction) -> list[Hashable]:
    """Return the spots of an action, and its target, which a creation collides with."""
    spots = [spot for each in action.effects for spot in spots_of(each)]
    return spots if action.target_id is None else [action.target_id, *spots]


class Later:
    """The standing actions that came after the one that is taken back."""

    def __init__(self) -> None:
        self.spots: dict[Hashable, set[int | None]] = {}
        """The users who touched each spot (`core.effects.spots_of`)."""

    def note(self, user_id: int | None, spots: Iterable[Hashable]) -> None:
        """Remember that a user has touched these spots."""
        for spot in spots:
            self.spots.setdefault(spot, set()).add(user_id)


class Step:
    """Collects how each effect of `action` stands. `overwrite` lets it pass later changes."""

    def __init__(
        self, here: InGuild, draft: Draft, action: ModeratorAction, later: Later, *, overwrite: bool
    ) -> None:
        self.here = here
        self.draft = draft
        self.action = action
        self.overwrite = overwrite
        self._later = later
        self.members: Mapping[int, Member] = {}
        """The memberships that the action ended, by user ID."""
        self.pictures: Mapping[str, Asset] = {}
        """The pictures that the action removed, by path."""
        self.effects: list[EffectObject] = []
        self.used = 0
        """The permissions that the step has asked for."""

    @property
    def blocked(self) -> bool:
        """Whether the action must stay whole. Half a role, without its overwrites, would leak."""
        return any(each.outlook in ("forbidden", "limit") for each in self.effects)

    @property
    def collided(self) -> bool:
        """Whether an effect stays because of a later change."""
        return any(each.outlook == "changed" for each in self.effects)

    @property
    def finished(self) -> bool:
        """Whether nothing of the action is left for a later undo.

        An effect that only seems gone returns when a later action is undone. Otherwise, a moderator
        could give a permission, take it away, and undo the first action to hide it from an undo.
        """
        action, later = self.action, self._later.spots
        outlooks = {each.outlook for each in self.effects}
        if "done" in outlooks and any(action.user_id in later.get(s, ()) for s in touched(action)):
            return False
        if "gone" in outlooks:
            ids = [id for each in action.effects for id in subjects_of(each)]
            if any(id in later or removal_spot(id) in later for id in ids):
                return False
        return not self.collided

    def collides(self, spots: Iterable[Hashable]) -> bool:
        """Return whether somebody else has touched one of these spots since."""
        own = {self.action.user_id}
        return any(self._later.spots.get(spot, own) - own for spot in spots)

    def outlook(self, *, allowed: bool, changed: bool = False, fits: bool = True) -> Outlook:
        """Return the outlook of an effect that is still there."""
        if not allowed:
            return "forbidden"
        if changed and not self.overwrite:
            return "changed"
        return "ready" if fits else "limit"

    def report(self, kind: str, outlook: Outlook, id: int, **more: Any) -> bool:
        """Note an effect for the reply; return whether it is to be taken back."""
        self.effects.append(EffectObject(kind=kind, outlook=outlook, id=str(id), **more))
        return outlook == "ready"

    def report_users(
        self, kind: str, users: Mapping[Outlook, list[int]], id: int, **more: Any
    ) -> None:
        """Note an effect on many members, once for each outlook."""
        for outlook, ids in users.items():
            only = {"user_id": str(ids[0])} if len(ids) == 1 else {}
            self.report(kind, outlook, id, count=len(ids), **only, **more)

    def may(self, needs: int, channel_id: int | None = None) -> bool:
        """Return whether the caller has permissions in the guild, or in a channel that they see."""
        self.used |= needs
        if channel_id is None:
            return self.here.may(needs)
        needs |= P.VIEW_CHANNEL
        return self.draft.rights_in(channel_id) & needs == needs

    def outranks(self, target: Member | Role) -> bool:
        """Return whether the caller ranks above a member or role."""
        me = self.here.member
        return me is None or outranks(self.here.snapshot, me, target)

    def named(self, channel: Channel | None) -> dict[str, Any]:
        """Return the name and type of a channel for the reply, if the caller sees the channel."""
        if channel is None or not self.may(0, channel.id):
            return {}
        return {"name": channel.name, "channel_type": channel.type}
