"""Setting up role menus: messages whose buttons or reactions give roles."""

from hearth.actions.community.welcome_settings import FieldPath, WelcomeValidator
from hearth.actions.guilds.roles import require_role_below_caller
from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.render import load_message, try_fetch_message
from hearth.actions.messages.role_menu_sync import sync_role_menu
from hearth.core.bots.components.forms import ComponentEmoji
from hearth.core.community.role_menus.assignable import (
    find_role_problem,
    role_form_problem,
    self_assignable_roles,
)
from hearth.core.community.role_menus.buttons import can_show_buttons, default_label, has_buttons
from hearth.core.community.role_menus.models import (
    MAX_ROLE_MENUS,
    MenuOption,
    MenuOptionObject,
    MessageProblem,
    RoleMenu,
    RoleMenuObject,
    RoleMenuPut,
)
from hearth.core.errors import (
    MAX_REACTIONS,
    SYSTEM_MESSAGE,
    TOO_MANY_ROLE_MENUS,
    UNKNOWN_MESSAGE,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.messages.log import MarkCount, MessageMarks
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.messages.reactions import (
    MAX_MESSAGE_REACTIONS,
    REACTION_PREFIX,
    ReactionEmoji,
    emoji_from_mark,
    reaction_emoji_object,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.moderation.role_menus import find_offer_problems, menu_sync_step
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, MessageScope


@operation("GET", "/guilds/{guild_id}/role-menus", needs=P.MANAGE_ROLES, extension=True)
async def list_role_menus(scope: GuildScope) -> list[RoleMenuObject]:
    """List the role menus, oldest first, with any reason why they don't work."""
    menus = sorted(scope.snapshot.role_menus.values(), key=lambda menu: menu.id)
    return [await _render_menu(scope, menu) for menu in menus if _can_see(scope, menu)]


@operation(
    "PUT",
    "/channels/{channel_id}/messages/{message_id}/role-menu",
    needs=P.READ_MESSAGE_HISTORY,
    lock="call",
    rate=Rate(10, per=10),
    extension=True,
)
async def put_role_menu(scope: MessageScope, message_id: int, body: RoleMenuPut) -> RoleMenuObject:
    """Add a role menu to a message, or replace its menu. It then gives roles in the caller's name.

    The caller needs MANAGE_ROLES in the guild. Someone else's message also needs MANAGE_MESSAGES,
    or ADD_REACTIONS for a menu whose emojis nobody has reacted with yet.
    """
    guild_id, menus = scope.guild.id, scope.snapshot.role_menus
    # In a channel's overwrite, this bit only means "manage permissions".
    if not scope.permissions_in(None) & P.MANAGE_ROLES:
        raise missing_permissions(P.MANAGE_ROLES)
    scope.require_mfa(P.MANAGE_ROLES)
    scope.reject_thread()  # It would stop working whenever the thread is archived.
    message = await load_message(scope, message_id)
    if message.type not in USER_MESSAGE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    before = menus.get(message_id)
    if before is None and len(menus) >= MAX_ROLE_MENUS:
        raise ApiError(TOO_MANY_ROLE_MENUS)
    if before is not None:
        _require_rank(scope, before)
    is_foreign = message.author_id != scope.caller.user_id
    if is_foreign:
        _require_foreign_message_access(scope, body)

    tallies = await _load_tallies(scope, scope.channel.id, message_id)
    menu = RoleMenu(
        id=message_id,
        guild_id=guild_id,
        channel_id=scope.channel.id,
        author_id=scope.caller.user_id,
        has_buttons=body.style == "buttons",
        single_select=body.single_select,
        options=_build_options(scope, body, before, tallies),
    )
    if menu.has_buttons:
        await _check_buttons(scope, message, before, menu)
    else:
        _check_reactions(before, menu, tallies)
    if is_foreign and _adopts_reactions(before, menu, tallies):
        scope.require(P.MANAGE_MESSAGES)

    if menu == before:  # Saving again repairs the message.
        await sync_role_menu(scope, message_id)
    else:
        await scope.commit(save=[menu], audit=[_audit(before, menu)], then=[menu_sync_step(menu)])
    return await _render_menu(scope, menu)


@operation(
    "DELETE",
    "/guilds/{guild_id}/role-menus/{message_id}",
    needs=P.MANAGE_ROLES,
    lock="call",
    extension=True,
)
async def delete_role_menu(scope: GuildScope, message_id: int) -> None:
    """Remove a role menu. Its message stays, and members keep their roles."""
    menu = scope.snapshot.role_menus.get(message_id)
    if menu is None or not _can_see(scope, menu):
        raise ApiError(UNKNOWN_MESSAGE)
    _require_rank(scope, menu)
    await scope.commit(delete=[menu], audit=[_audit(menu, None)], then=[menu_sync_step(menu)])


def _require_rank(scope: GuildScope, menu: RoleMenu) -> None:
    """Keep a junior moderator from changing a menu that they couldn't have made. It has no undo."""
    if scope.has_permission(P.MANAGE_GUILD):
        return
    for role_id in menu.role_ids:
        if role := scope.snapshot.roles.get(role_id):
            require_role_below_caller(scope, role)


def _require_foreign_message_access(scope: ChannelScope, body: RoleMenuPut) -> None:
    if body.style == "buttons" or scope.has_permission(P.MANAGE_MESSAGES):
        scope.require(P.MANAGE_MESSAGES)
    else:
        scope.require(P.ADD_REACTIONS)


def _build_options(
    scope: GuildScope, body: RoleMenuPut, before: RoleMenu | None, tallies: list[MarkCount]
) -> tuple[MenuOption, ...]:
    """Validate the options. The caller vouches for each role, even for one that was there."""
    snapshot, validator = scope.snapshot, WelcomeValidator(scope)
    assignable = self_assignable_roles(snapshot)
    # An emoji that is already on the message may be deleted, or belong to another guild.
    known = [option.emoji for option in (before.options if before else ()) if option.emoji]
    known += [emoji_from_mark(tally.name, tally.label, {}) for tally in tallies]
    known += [ReactionEmoji(item.id, item.name, item.animated) for item in snapshot.emojis.values()]
    custom = {emoji.id: emoji for emoji in known if emoji.id is not None}
    options: list[MenuOption] = []
    for index, form in enumerate(body.options):
        path: FieldPath = ("options", index, "role_id")
        if problem := find_role_problem(snapshot, scope.member, form.role_id, assignable):
            validator.problems.append(role_form_problem(snapshot, path, form.role_id, problem))
            continue
        if any(option.role_id == form.role_id for option in options):
            validator.problems.append((path, "ROLE_REPEATED", "Offer each role only once."))
        path = ("options", index, "emoji")
        emoji = _resolve_emoji(validator, path, form.emoji or ComponentEmoji(), custom)
        label = (form.label or "").strip()
        if body.style == "reactions":
            label = ""
            if emoji is None or any(option.emoji == emoji for option in options):
                text = "Give each role an emoji of its own."
                validator.problems.append((path, "EMOJI_REQUIRED", text))
        elif label == default_label(snapshot.roles[form.role_id]):
            label = ""  # It then follows the role's name.
        options.append(MenuOption(role_id=form.role_id, emoji=emoji, label=label))
    validator.raise_if_invalid()
    return tuple(options)


def _resolve_emoji(
    validator: WelcomeValidator,
    path: FieldPath,
    form: ComponentEmoji,
    custom: dict[int, ReactionEmoji],
) -> ReactionEmoji | None:
    if form.id is not None and form.id in custom:
        return custom[form.id]
    name = validator.check_emoji(path, form.id, form.name)
    return None if name is None else ReactionEmoji(None, name)


async def _check_buttons(
    scope: ChannelScope, message: Message, before: RoleMenu | None, menu: RoleMenu
) -> None:
    if not can_show_buttons(message, menu, scope.snapshot.roles):
        text = "This message has no room for these buttons. Use reactions, or post a new message."
        raise invalid_form((("style",), "BUTTONS_UNAVAILABLE", text))
    old = [option.label for option in before.options] if before else []
    await screen_texts(scope, scope.channel, *(option.label for option in menu.options), old=old)


def _check_reactions(before: RoleMenu | None, menu: RoleMenu, tallies: list[MarkCount]) -> None:
    """Raise 30010 unless the menu's emojis fit beside those that members have reacted with."""
    names = {tally.name for tally in tallies if tally.count > 1 or not tally.mine}
    if len(names - _marks_of(before) | _marks_of(menu)) > MAX_MESSAGE_REACTIONS:
        raise ApiError(MAX_REACTIONS)


def _adopts_reactions(before: RoleMenu | None, menu: RoleMenu, tallies: list[MarkCount]) -> bool:
    """Return whether a menu takes an emoji that people have reacted with, which removes theirs."""
    added = _marks_of(menu) - _marks_of(before)
    return any(tally.name in added for tally in tallies)


def _marks_of(menu: RoleMenu | None) -> set[bytes]:
    return set() if menu is None else {emoji.mark for emoji in menu.reactions.values()}


async def _load_tallies(scope: GuildScope, channel_id: int, message_id: int) -> list[MarkCount]:
    """Return a message's reactions. `mine` marks those that a menu has put there."""
    marks_by_id = await scope.runtime.log.load_marks(channel_id, [message_id], scope.guild.id)
    tallies = marks_by_id.get(message_id, MessageMarks()).tallies
    return [tally for tally in tallies if tally.name.startswith(REACTION_PREFIX)]


def _can_see(scope: GuildScope, menu: RoleMenu) -> bool:
    """Return whether the caller can read a menu's channel. A deleted one needs MANAGE_GUILD."""
    channel = scope.snapshot.channels.get(menu.channel_id)
    if channel is None:
        return scope.has_permission(P.MANAGE_GUILD)
    return scope.has_message_access(channel)


def _audit(before: RoleMenu | None, after: RoleMenu | None) -> AuditDraft:
    menu = after or before
    assert menu is not None
    old, new = _audited_fields(before), _audited_fields(after)
    action = "deleted" if after is None else "created" if before is None else "updated"
    changes = [FieldChange("role_menu", None, action)]
    changes += [FieldChange(key, old.get(key), new.get(key)) for key in old | new]
    options = {"channel_id": str(menu.channel_id), "message_id": str(menu.id)}
    return AuditDraft(AuditAction.GUILD_UPDATE, menu.guild_id, changes, options)


def _audited_fields(menu: RoleMenu | None) -> dict[str, object]:
    if menu is None:
        return {}
    return {"role_ids": [*map(str, menu.role_ids)], "single_select": menu.single_select}


async def _find_message_problem(scope: GuildScope, menu: RoleMenu) -> MessageProblem | None:
    if menu.channel_id not in scope.snapshot.channels:
        return "message_deleted"
    message = await try_fetch_message(scope.runtime, menu.channel_id, menu.id)
    if message is None:
        return "message_deleted"
    if menu.has_buttons:
        is_complete = has_buttons(message, menu)
    else:
        names = {tally.name for tally in await _load_tallies(scope, menu.channel_id, menu.id)}
        is_complete = names >= _marks_of(menu)
    return None if is_complete else "controls_missing"


async def _render_menu(scope: GuildScope, menu: RoleMenu) -> RoleMenuObject:
    await scope.runtime.load.yield_if_due(low_priority=False)
    # A deleted role stays in the stored menu for its undo. It shows only if no other is left.
    menu = menu.limited_to(scope.snapshot.roles) or menu
    problems = await find_offer_problems(
        scope.runtime, scope.snapshot, menu.author_id, menu.role_ids
    )
    return RoleMenuObject(
        message_id=str(menu.id),
        channel_id=str(menu.channel_id),
        author_id=str(menu.author_id) if menu.author_id else None,
        style="buttons" if menu.has_buttons else "reactions",
        single_select=menu.single_select,
        options=[
            MenuOptionObject(
                role_id=str(option.role_id),
                emoji=option.emoji and reaction_emoji_object(option.emoji),
                label=option.label,
                problem=problems.get(option.role_id),
            )
            for option in menu.options
        ],
        problem=await _find_message_problem(scope, menu),
    )
