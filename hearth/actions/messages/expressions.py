"""Rules that a guild's emojis, stickers and sounds share. Discord calls them expressions."""

from collections.abc import Callable, Mapping, Sequence
from typing import Generic, TypeVar

from msgspec import Struct

from hearth.actions.messages.automod import screen_texts
from hearth.core.errors import Error, Refused
from hearth.core.events.base import Event
from hearth.core.models.assets import Asset
from hearth.core.models.audit import AuditAction
from hearth.core.models.emojis import Emoji
from hearth.core.models.guilds import Snapshot
from hearth.core.models.sounds import Sound
from hearth.core.models.stickers import Sticker
from hearth.core.models.users import User
from hearth.core.patch import changes
from hearth.core.permissions import P
from hearth.world.scopes import Audit, InGuild

E = TypeVar("E", Emoji, Sticker, Sound)


class ExpressionRules(Struct, Generic[E], frozen=True, kw_only=True):
    """How to find one kind of expression, and who may change it."""

    all_of: Callable[[Snapshot], Mapping[int, E]]
    unknown: Error

    def get(self, here: InGuild, id: int) -> E:
        """Return an expression of the guild; refuse an unknown ID."""
        found = self.all_of(here.snapshot).get(id)
        if found is None:
            raise Refused(self.unknown)
        return found

    def get_to_change(self, here: InGuild, id: int) -> E:
        """Return an expression that the caller may change.

        Creators need CREATE_GUILD_EXPRESSIONS, all others need MANAGE_GUILD_EXPRESSIONS. Callers
        without permission are refused before they learn whether the ID exists.
        """
        found = self.all_of(here.snapshot).get(id)
        own = found is not None and found.user_id == here.who.user_id
        if not (own and here.may(P.CREATE_GUILD_EXPRESSIONS)):
            here.require(P.MANAGE_GUILD_EXPRESSIONS)
        return self.get(here, id)

    async def creators(self, here: InGuild, shown: Sequence[E]) -> Mapping[int, User]:
        """Return the creators by user ID; empty if the caller may not manage expressions."""
        if not here.permissions & (P.CREATE_GUILD_EXPRESSIONS | P.MANAGE_GUILD_EXPRESSIONS):
            return {}
        ids = {each.user_id for each in shown if each.user_id is not None}
        await here.world.load_users(ids)
        return {user_id: here.home.user(user_id) for user_id in ids}


class Expressions(ExpressionRules[E], frozen=True, kw_only=True):
    """A kind of expression whose event lists all of a guild.

    `audited` are the fields in the audit log. `actions` are the audit log's actions for creating,
    changing and deleting. `event` makes the event that follows each change.
    """

    audited: Sequence[str]
    actions: tuple[AuditAction, AuditAction, AuditAction]
    event: Callable[[int], Event]

    async def commit(
        self, here: InGuild, before: E | None, after: E | None, picture: Asset | None = None
    ) -> None:
        """Store a change, with its entry in the audit log and its event.

        `before` is None for a new expression, `after` is None for a deleted one.
        """
        created, updated, deleted = self.actions
        action = created if before is None else deleted if after is None else updated
        changed = after or before
        assert changed is not None
        old, new = ([getattr(each, key, None) for key in self.audited] for each in (before, after))
        await screen_texts(here, None, *new, old=old)
        await here.commit(
            save=[] if after is None else [after],
            delete=[changed] if after is None else [],
            beside=[] if picture is None else [picture],
            audit=[Audit(action, changed.id, changes(before, after, self.audited))],
            tell=[self.event(here.guild.id)],
        )
