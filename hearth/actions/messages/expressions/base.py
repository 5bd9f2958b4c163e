"""Rules that a guild's emojis, stickers and sounds share. Discord calls them expressions."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Generic, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_texts
from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.limits import ContentLimits
from hearth.core.patch import diff_fields
from hearth.core.permissions import P
from hearth.core.users.models import User
from hearth.core.voice.soundboard import Sound
from hearth.runtime.scopes import AuditDraft, GuildScope

E = TypeVar("E", Emoji, Sticker, Sound)
M = TypeVar("M", Emoji, Sticker)


class ExpressionRules(Struct, Generic[E], frozen=True, kw_only=True):
    """How to find one kind of expression, and who may change it."""

    get_all: Callable[[Snapshot], Mapping[int, E]]
    not_found_error: ErrorSpec

    def get(self, scope: GuildScope, id: int) -> E:
        """Return an expression of the guild; reject an unknown ID."""
        expression = self.get_all(scope.snapshot).get(id)
        if expression is None:
            raise ApiError(self.not_found_error)
        return expression

    def get_editable(self, scope: GuildScope, id: int) -> E:
        """Return an expression that the caller may change.

        Creators need CREATE_GUILD_EXPRESSIONS, all others need MANAGE_GUILD_EXPRESSIONS. Callers
        without permission are rejected before they learn whether the ID exists.
        """
        expression = self.get_all(scope.snapshot).get(id)
        is_creator = expression is not None and expression.user_id == scope.caller.user_id
        if not (is_creator and scope.has_permission(P.CREATE_GUILD_EXPRESSIONS)):
            scope.require(P.MANAGE_GUILD_EXPRESSIONS)
        return self.get(scope, id)

    async def load_creators(
        self, scope: GuildScope, expressions: Sequence[E]
    ) -> Mapping[int, User]:
        """Return the creators by user ID; empty if the caller may not manage expressions."""
        if not scope.permissions & (P.CREATE_GUILD_EXPRESSIONS | P.MANAGE_GUILD_EXPRESSIONS):
            return {}
        ids = {expression.user_id for expression in expressions if expression.user_id is not None}
        await scope.runtime.load_users(ids)
        return {user_id: scope.aggregate.user(user_id) for user_id in ids}


class ExpressionManager(ExpressionRules[M], frozen=True, kw_only=True):
    """An expression type whose update event carries the guild's full list.

    `audited` names the audited fields, `actions` holds the create, update and delete audit actions,
    and `event` builds the update event.
    """

    audited: Sequence[str]
    actions: tuple[AuditAction, AuditAction, AuditAction]
    event: Callable[[int], Event]
    get_limit: Callable[[ContentLimits], int]

    def fill_free_slots(self, scope: GuildScope, deleted_id: int = 0) -> list[M]:
        """Return available copies of the oldest unavailable expressions that fit the limit."""
        limit, used = self.get_limit(scope.runtime.settings.limits), Counter[bool]()
        kept = [item for item in self.get_all(scope.snapshot).values() if item.id != deleted_id]
        enabled: list[M] = []
        for item in sorted(kept, key=lambda item: (not item.available, item.id)):
            is_animated = isinstance(item, Emoji) and item.animated
            used[is_animated] += 1
            if not item.available and used[is_animated] <= limit:
                enabled.append(replace(item, available=True))
        return enabled

    async def commit(
        self, scope: GuildScope, before: M | None, after: M | None, image: Asset | None = None
    ) -> None:
        """Store a change, with its entry in the audit log and its event.

        `before` is None for a new expression, `after` is None for a deleted one.
        """
        created, updated, deleted = self.actions
        action = created if before is None else deleted if after is None else updated
        changed = after or before
        assert changed is not None
        old, new = (
            [getattr(expression, key, None) for key in self.audited]
            for expression in (before, after)
        )
        await screen_texts(scope, None, *new, old=old)
        await scope.commit(
            save=self.fill_free_slots(scope, changed.id) if after is None else [after],
            delete=[changed] if after is None else [],
            store_only=[] if image is None else [image],
            audit=[AuditDraft(action, changed.id, diff_fields(before, after, self.audited))],
            events=[self.event(scope.guild.id)],
        )
