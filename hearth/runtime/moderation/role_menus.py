"""Decides whether a role menu or the role for new members may give a role right now.

The answer is computed at each use, so a demotion or its undo needs no cleanup.
"""

from collections.abc import Collection, Sequence

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.community.role_menus.assignable import find_role_problem, self_assignable_roles
from hearth.core.community.role_menus.buttons import default_label
from hearth.core.community.role_menus.models import ChangedRoles, OfferProblem, RoleMenu
from hearth.core.events.base import Event
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.guilds.member_table import peek_member
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P, resolve_permissions
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime


async def find_offer_problems(
    runtime: Runtime, snapshot: Snapshot, author_id: int, role_ids: Collection[int]
) -> dict[int, OfferProblem]:
    """Return the roles that can't be given in an author's name, each with the reason."""
    author = snapshot.members.get(author_id)
    if author is None:
        return dict.fromkeys(role_ids, "author_left")
    permissions = resolve_permissions(snapshot, author, None, runtime.wall_ms())
    if not permissions & P.MANAGE_ROLES or await runtime.sanctions.is_suspended(author_id):
        return dict.fromkeys(role_ids, "author_not_allowed")
    assignable = self_assignable_roles(snapshot)
    problems: dict[int, OfferProblem] = {}
    for role_id in role_ids:
        if problem := find_role_problem(snapshot, author, role_id, assignable):
            problems[role_id] = problem
    return problems


async def with_auto_role(
    runtime: Runtime, snapshot: Snapshot, members: Sequence[Member]
) -> Sequence[Member]:
    """Return new members with the guild's role for them, unless they have yet to be let in.

    Bots and guests don't get it. Nor do temporary members, whom any role would make permanent.
    """
    offer = snapshot.required_guild.auto_role
    if offer is None or offer.role_id is None or not members:
        return members
    if await find_offer_problems(runtime, snapshot, offer.author_id, [offer.role_id]):
        return members
    await runtime.load_users(member.user_id for member in members)
    result: list[Member] = []
    for member in members:
        is_visitor = member.temporary or member.is_guest
        if member.pending or is_visitor or runtime.user(member.user_id).bot:
            result.append(member)
        else:
            result.append(replace(member, roles=tuple(sorted({*member.roles, offer.role_id}))))
    return result


async def give_auto_role_on_release(
    runtime: Runtime, before: Snapshot, save: Sequence[Entity], events: Sequence[Event]
) -> tuple[Sequence[Entity], Sequence[Event]]:
    """Return a commit's entities and events, with the role for the members whom it lets in.

    This is a commit rule, so it covers every way out of the rules and the raid queue.
    """
    if before.guild is None or before.guild.auto_role is None:
        return save, events
    released: list[Member] = []
    for entity in save:
        if isinstance(entity, Member) and not entity.pending:
            earlier = peek_member(before.members, entity.user_id)
            if earlier is not None and earlier.pending:
                released.append(entity)
    admitted = dict(zip(released, await with_auto_role(runtime, before, released), strict=True))
    save = [admitted.get(item, item) if isinstance(item, Member) else item for item in save]
    events = [
        replace(event, member=admitted.get(event.member, event.member))
        if isinstance(event, GuildMemberUpdate)
        else event
        for event in events
    ]
    return save, events


def menu_sync_step(menu: RoleMenu) -> Step:
    """Return the step that makes a message's buttons and reactions match its menu."""
    return Step("sync_role_menu", {"channel_id": menu.channel_id, "message_id": menu.id})


def outdated_menu_steps(
    before: Snapshot, save: Sequence[Entity], removed: Sequence[Entity], edited_id: object
) -> list[Step]:
    """Return the steps for the menus that a commit changes, or whose roles come, go or are renamed.

    `edited_id` is the ID of the call's message, whose menu the call updates by itself.
    """
    menus = {item.id: item for item in save if type(item) is RoleMenu}
    role_ids = {item.id for item in removed if type(item) is Role}
    for role in save if before.role_menus else ():
        if type(role) is Role:
            old = before.roles.get(role.id)
            if old is None or old.name != role.name:
                role_ids.add(role.id)
    for menu in before.role_menus.values() if role_ids else ():
        if not role_ids.isdisjoint(menu.role_ids):
            menus[menu.id] = menu
    return [menu_sync_step(menu) for menu in menus.values() if menu.id != edited_id]


def without_copied_names(before: Snapshot, save: Sequence[Entity]) -> list[RoleMenu]:
    """Return the menus with a label that repeats the former name of a renamed role, without it."""
    former = {
        role.id: default_label(old)
        for role in (save if before.role_menus else ())
        if type(role) is Role and (old := before.roles.get(role.id)) and old.name != role.name
    }
    menus: list[RoleMenu] = []
    for menu in before.role_menus.values() if former else ():
        options = tuple(
            replace(option, label="") if option.label == former.get(option.role_id) else option
            for option in menu.options
        )
        if options != menu.options:
            menus.append(replace(menu, options=options))
    return menus


def reaction_sync_step(menu: RoleMenu, role_ids: dict[int, list[int]]) -> Step:
    """Return the step that makes some users' reactions on a menu match their roles."""
    params: dict[str, int | str] = {"channel_id": menu.channel_id, "message_id": menu.id}
    return Step("sync_picked_reactions", params, ChangedRoles(role_ids))


def stale_reaction_steps(
    before: Snapshot, save: Sequence[Entity], removed: Sequence[Entity], picked_on: object
) -> list[Step]:
    """Return the steps that remove the reactions for the roles that members lose in a commit.

    The next click would otherwise only take back the reaction.
    `picked_on` is the ID of the call's message, whose menu a pick updates by itself.
    """
    if not before.role_menus:
        return []
    kept = {item.user_id: item.roles for item in save if isinstance(item, Member)}
    kept |= {item.user_id: () for item in removed if isinstance(item, Member)}
    lost: dict[int, set[int]] = {}
    for user_id, roles in kept.items():
        member = peek_member(before.members, user_id)
        if member is not None and (role_ids := {*member.roles}.difference(roles)):
            lost[user_id] = role_ids
    steps: list[Step] = []
    for menu in before.role_menus.values() if lost else ():
        offered = menu.reactions.keys()
        stale = {id: [*ids & offered] for id, ids in lost.items() if not ids.isdisjoint(offered)}
        if stale and menu.id != picked_on:
            steps.append(reaction_sync_step(menu, stale))
    return steps
