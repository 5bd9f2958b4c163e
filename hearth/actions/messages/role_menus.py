"""Members pick roles from a menu, and its reactions follow their roles."""

import asyncio
from collections.abc import Collection, Iterable

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_profile
from hearth.actions.messages.render import load_message
from hearth.core.community.role_menus.models import ChangedRoles, RoleMenu
from hearth.core.errors import ROLE_UNAVAILABLE, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.messages.events import ReactionAdd, ReactionRemove
from hearth.core.messages.log import (
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
    MessageMarks,
)
from hearth.core.messages.models import Message
from hearth.core.messages.reactions import (
    MAX_MESSAGE_REACTIONS,
    REACTION_PREFIX,
    ReactionEmoji,
    emoji_from_mark,
)
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.read_only import sanction_error
from hearth.runtime.moderation.role_menus import find_offer_problems, reaction_sync_step
from hearth.runtime.scopes import ChannelScope, MessageScope

_NOTHING_TO_DO = EntryExistsError | EntryNotFoundError | EntryLimitError


class RoleMenuPick(Struct):
    """A role in a menu, and whether the caller wants it. None toggles it."""

    role_id: int
    is_wanted: bool | None


async def pick_role(scope: ChannelScope, message_id: int, pick: RoleMenuPick) -> None:
    """Make a pick for the caller, under the guild's lock."""
    params = {"channel_id": scope.channel.id, "message_id": message_id}
    await dispatch(scope.runtime, pick_menu_role, scope.caller, params, pick)


async def pick_by_reaction(
    scope: ChannelScope, menu: RoleMenu, emoji: ReactionEmoji, *, is_wanted: bool
) -> bool:
    """Pick or drop the role for an emoji. Return False if this is just an ordinary reaction."""
    role_id = next((id for id, other in menu.reactions.items() if other.mark == emoji.mark), None)
    if role_id is None or scope.caller.kind != "user":
        return False
    if not is_wanted and not await _can_drop(scope, menu, role_id):
        # Everyone may take back a reaction, even if the role must stay. A holder who has none
        # asks for nothing but to drop the role, and learns why they can't.
        own = await load_reactions_by(scope, menu.id, scope.caller.user_id)
        has_reacted = any(other.mark == emoji.mark for other in own)
        if has_reacted or role_id not in scope.require_human().roles:
            return False
    await pick_role(scope, menu.id, RoleMenuPick(role_id, is_wanted))
    return True


async def _can_drop(scope: ChannelScope, menu: RoleMenu, role_id: int) -> bool:
    runtime, snapshot = scope.runtime, scope.snapshot
    if await sanction_error(runtime, snapshot, scope.require_human()):
        return False
    return not await find_offer_problems(runtime, snapshot, menu.author_id, [role_id])


@operation(lock="call", rate=Rate(30, per=10))
async def pick_menu_role(scope: MessageScope, message_id: int, body: RoleMenuPick) -> None:
    """Give the caller a role from a menu, or take it away."""
    member = scope.require_human()
    await load_message(scope, message_id)
    menu = scope.snapshot.role_menus.get(message_id)
    if menu is None or body.role_id not in menu.role_ids:
        raise ApiError(ROLE_UNAVAILABLE)
    problems = await find_offer_problems(
        scope.runtime, scope.snapshot, menu.author_id, menu.role_ids
    )
    if body.role_id in problems:
        raise ApiError(ROLE_UNAVAILABLE)

    is_wanted = body.role_id not in member.roles if body.is_wanted is None else body.is_wanted
    affected = [body.role_id]
    if is_wanted and menu.single_select:
        affected = [role_id for role_id in menu.role_ids if role_id not in problems]
    roles = {*member.roles} - {*affected}
    if is_wanted:
        roles.add(body.role_id)

    changed = {member.user_id: affected}
    if roles == {*member.roles}:
        await sync_picked_reactions(scope, message_id, ChangedRoles(changed))
        return
    after = await screen_profile(scope, replace(member, roles=tuple(sorted(roles))), renamed=False)
    steps = [] if menu.has_buttons else [reaction_sync_step(menu, changed)]
    await scope.commit(save=[after], events=[GuildMemberUpdate(after)], then=steps)


@operation()
async def sync_picked_reactions(scope: ChannelScope, message_id: int, body: ChangedRoles) -> None:
    """Make users' reactions show which of some roles they have now."""
    menu = scope.snapshot.role_menus.get(message_id)
    if menu is None or menu.has_buttons:
        return
    message = await load_message(scope, message_id)
    for user_id, role_ids in body.role_ids.items():
        await scope.runtime.load.yield_if_due(low_priority=False)
        present = await load_reactions_by(scope, message_id, user_id)
        snapshot = scope.aggregate.snapshot or scope.snapshot
        member = snapshot.members.get(user_id)
        existing = snapshot.roles.keys() & role_ids
        offered = {id: emoji for id, emoji in menu.reactions.items() if id in existing}
        wanted = [emoji for id, emoji in offered.items() if member and id in member.roles]
        names = {emoji.mark for emoji in offered.values()}
        stale = [emoji for emoji in present if emoji.mark in names]
        await replace_reactions(scope, message, user_id, stale, wanted)


async def load_reactions_by(
    scope: ChannelScope, message_id: int, user_id: int
) -> list[ReactionEmoji]:
    """Return the emojis with which a user has reacted to a message."""
    marks_by_id = await scope.runtime.log.load_marks(scope.channel.id, [message_id], user_id)
    return [
        emoji_from_mark(tally.name, tally.label, scope.snapshot.emojis)
        for tally in marks_by_id.get(message_id, MessageMarks()).tallies
        if tally.mine and tally.name.startswith(REACTION_PREFIX)
    ]


async def replace_reactions(
    scope: ChannelScope,
    message: Message,
    user_id: int,
    before: Collection[ReactionEmoji],
    after: Collection[ReactionEmoji],
) -> None:
    """Remove and add a user's reactions, so that those `before` become those `after`."""
    place = message.channel_id, message.id
    member = (scope.aggregate.snapshot or scope.snapshot).members.get(user_id)
    old, new = ({emoji.mark: emoji for emoji in emojis} for emojis in (before, after))
    changes: list[tuple[LogEntry, Event]] = []
    for name, emoji in old.items():
        if name not in new:
            entry = LogEntry(EntryKind.UNMARK, *place, name=name, user_id=user_id)
            changes.append((entry, ReactionRemove(*place, user_id, emoji)))
    for name, emoji in new.items():
        if name not in old:
            entry = LogEntry(
                EntryKind.MARK,
                *place,
                name=name,
                user_id=user_id,
                at_ms=scope.runtime.wall_ms(),
                limit=MAX_MESSAGE_REACTIONS,
                label=emoji.label,
            )
            changes.append((entry, ReactionAdd(*place, user_id, emoji, message.author_id, member)))
    await append_marks(scope, changes)


async def append_marks(scope: ChannelScope, changes: Iterable[tuple[LogEntry, Event]]) -> None:
    """Store changes to reactions together, and skip those that have nothing left to do."""
    posted: list[asyncio.Future[None]] = []
    try:
        for entry, event in changes:
            posted.append(scope.runtime.append(scope.aggregate, entry, event))
    finally:
        outcomes = await asyncio.gather(*posted, return_exceptions=True)
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, _NOTHING_TO_DO):
            raise outcome
