"""Choosing the role that every new member gets. `runtime/moderation/role_menus.py` gives it."""

from msgspec.structs import replace

from hearth.core.community.role_menus.assignable import (
    find_role_problem,
    role_form_problem,
    self_assignable_roles,
)
from hearth.core.community.role_menus.models import AutoRole, AutoRoleObject, AutoRolePut
from hearth.core.errors import invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.runtime.moderation.role_menus import find_offer_problems
from hearth.runtime.scopes import AuditDraft, GuildScope

PATH = "/guilds/{guild_id}/auto-role"


@operation("GET", PATH, needs=P.MANAGE_ROLES, extension=True)
async def get_auto_role(scope: GuildScope) -> AutoRoleObject:
    """Return the role for new members, with any reason why they don't get it."""
    return await _render(scope, scope.guild.auto_role or AutoRole())


@operation("PUT", PATH, needs=P.MANAGE_GUILD | P.MANAGE_ROLES, lock="call", extension=True)
async def put_auto_role(scope: GuildScope, body: AutoRolePut) -> AutoRoleObject:
    """Set the role that members get once they are let in. It is given in the caller's name."""
    snapshot, role_id = scope.snapshot, body.role_id
    before = scope.guild.auto_role or AutoRole()
    after = AutoRole(used_role_ids=before.used_role_ids)
    if role_id is not None:
        assignable = self_assignable_roles(snapshot)
        if problem := find_role_problem(snapshot, scope.member, role_id, assignable):
            raise invalid_form(role_form_problem(snapshot, ("role_id",), role_id, problem))
        used = {role_id, *before.used_role_ids} & snapshot.roles.keys()
        after = AutoRole(
            role_id=role_id, author_id=scope.caller.user_id, used_role_ids=tuple(sorted(used))
        )
    if after != before:
        old, new = (offer.role_id and str(offer.role_id) for offer in (before, after))
        # Taking the same role over is a change too.
        change = FieldChange("auto_role_id", None if old == new else old, new)
        await scope.commit(
            save=[replace(scope.guild, auto_role=after)],
            audit=[AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, [change])],
        )
    return await _render(scope, after)


async def _render(scope: GuildScope, offer: AutoRole) -> AutoRoleObject:
    if offer.role_id is None:
        return AutoRoleObject(role_id=None, author_id=None, problem=None)
    problems = await find_offer_problems(
        scope.runtime, scope.snapshot, offer.author_id, [offer.role_id]
    )
    return AutoRoleObject(
        role_id=str(offer.role_id),
        author_id=str(offer.author_id) if offer.author_id else None,
        problem=problems.get(offer.role_id),
    )
