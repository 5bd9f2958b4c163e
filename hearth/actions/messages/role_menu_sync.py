"""Keeps a message's buttons and reactions in step with its role menu and the guild's roles."""

from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.messages.render import (
    get_referenced_message,
    load_message,
    load_message_users,
    require_message,
)
from hearth.actions.messages.role_menus import append_marks, load_reactions_by, replace_reactions
from hearth.core.community.role_menus.buttons import with_buttons, without_buttons
from hearth.core.community.role_menus.models import RoleMenu
from hearth.core.guilds.member_table import peek_member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.events import MessageUpdate, ReactionRemove, ReactionRemoveEmoji
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.reactions import ReactionEmoji
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.runtime.scopes import ChannelScope

_PAGE_SIZE = 500


@operation()
async def sync_role_menu(scope: ChannelScope, message_id: int) -> None:
    """Give a message the buttons or reactions of its current menu, and remove any others."""
    message = await load_message(scope, message_id)
    await load_message_users(scope.runtime, [message, get_referenced_message(scope, message)])
    # Nothing awaits from here until the update is queued, so no edit is lost.
    message = require_message(scope, message_id)
    menu = _get_offer(scope, message_id)
    if menu is not None and menu.has_buttons:
        roles = _latest(scope).roles
        after = replace(message, components=with_buttons(message, menu, roles))
    else:
        after = replace(message, components=without_buttons(message))
    # Even if the record is the same, the event brings readers the new `reaction_roles`.
    entry = LogEntry(EntryKind.UPDATE, after.channel_id, after.id, encode_record(after))
    update = MessageUpdate(after, get_referenced_message(scope, after))
    with suppress(EntryNotFoundError):  # The next read reports the deletion.
        await scope.runtime.append(scope.aggregate, entry, update)
    await seed_reactions(scope, message_id)
    for role_id, emoji in menu.reactions.items() if menu else ():
        await _remove_false_picks(scope, message_id, role_id, emoji)


async def seed_reactions(scope: ChannelScope, message_id: int) -> None:
    """React with a menu's emojis in the guild's name, and clear those that it no longer has."""
    message = await load_message(scope, message_id)
    present = await load_reactions_by(scope, message_id, scope.guild.id)
    for emoji in present:
        if all(emoji.mark != other.mark for other in _get_emojis(scope, message_id)):
            entry = LogEntry(EntryKind.CLEAR, scope.channel.id, message_id, name=emoji.mark)
            event = ReactionRemoveEmoji(scope.channel.id, message_id, emoji)
            with suppress(EntryNotFoundError):
                await scope.runtime.append(scope.aggregate, entry, event)
    await replace_reactions(scope, message, scope.guild.id, present, _get_emojis(scope, message_id))


async def _remove_false_picks(
    scope: ChannelScope, message_id: int, role_id: int, emoji: ReactionEmoji
) -> None:
    """Remove the reactions of members who lack an emoji's role. They meant something else."""
    runtime, place = scope.runtime, (scope.channel.id, message_id)
    after_id = 0
    while user_ids := await runtime.log.mark_users(*place, emoji.mark, after_id, _PAGE_SIZE):
        after_id = user_ids[-1]
        await runtime.load.yield_if_due(low_priority=False)
        await runtime.load_users(user_ids)
        members = (peek_member(_latest(scope).members, user_id) for user_id in user_ids)
        removals = [
            (
                LogEntry(EntryKind.UNMARK, *place, name=emoji.mark, user_id=member.user_id),
                ReactionRemove(*place, member.user_id, emoji),
            )
            for member in members
            if member and role_id not in member.roles and not runtime.user(member.user_id).bot
        ]
        await append_marks(scope, removals)


def _latest(scope: ChannelScope) -> Snapshot:
    return scope.aggregate.snapshot or scope.snapshot


def _get_offer(scope: ChannelScope, message_id: int) -> RoleMenu | None:
    """Return a message's menu without its deleted roles, or None if it offers nothing."""
    snapshot = _latest(scope)
    menu = snapshot.role_menus.get(message_id)
    return menu and menu.limited_to(snapshot.roles)


def _get_emojis(scope: ChannelScope, message_id: int) -> list[ReactionEmoji]:
    menu = _get_offer(scope, message_id)
    return [] if menu is None else [*menu.reactions.values()]
