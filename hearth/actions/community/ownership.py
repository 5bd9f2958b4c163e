"""Transfers and deletes guilds. Both need a user's proof of identity, and both can be undone."""

from collections.abc import Sequence

from msgspec import UNSET

from hearth.actions.guilds.guilds import patch_guild, require_owner
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.core.errors import UNKNOWN_MEMBER, ApiError, invalid_form
from hearth.core.guilds.forms import GuildPatch
from hearth.core.guilds.models import GuildObject
from hearth.core.guilds.ownership import OwnerAction, OwnerProof
from hearth.core.operations import operation
from hearth.core.users.auth.models import ACTIVE
from hearth.core.users.auth.security import SecurityEventType
from hearth.core.users.events import SecurityEventCreate
from hearth.runtime.scopes import GuildScope, Scope


@operation(
    "PATCH",
    "/guilds/{guild_id}",
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_guild(scope: GuildScope, body: GuildPatch) -> GuildObject:
    """Update a guild with MANAGE_GUILD.

    Only the owner can change the owner, and only administrators the features COMMUNITY and
    DISCOVERABLE. A user who transfers the guild sends their `password`, and can take it back for
    the undo period.
    """
    if body.owner_id is UNSET or body.owner_id == scope.guild.owner_id:
        return await patch_guild(scope, body)
    require_owner(scope)
    await _require_eligible_owner(scope, body.owner_id)
    await prove_identity(scope, body.password)
    earlier = await scope.runtime.metadata.list_owner_actions(scope.guild.id)
    # The operator's choice is final. So is a return to a former owner, or whoever they wanted to
    # get rid of could take the guild back in turn.
    obsolete = earlier if scope.member is None else actions_since(earlier, body.owner_id)
    is_final = scope.member is None or bool(obsolete)
    actions = [] if is_final else [_new_action(scope, is_deletion=False)]
    alerts = await _build_alerts(scope, "guild_transferred")
    rows = [*actions, *(alert.row for alert in alerts)]
    return await patch_guild(scope, body, rows=rows, obsolete_rows=obsolete, events=alerts)


@operation("DELETE", "/guilds/{guild_id}", lock="call", extension=True)
async def delete_guild(scope: GuildScope, body: OwnerProof) -> None:
    """Delete a guild with everything in it. Only its owner can, and a user sends their `password`.

    The owner can restore it for the undo period.
    """
    require_owner(scope)
    await prove_identity(scope, body.password)
    alerts = await _build_alerts(scope, "guild_deleted")
    rows = [_new_action(scope, is_deletion=True), *(alert.row for alert in alerts)]
    await scope.commit(delete=[scope.guild], store_only=rows, events=alerts)


@operation("POST", "/guilds/{guild_id}/delete", lock="call", extension=True)
async def delete_guild_by_post(scope: GuildScope, body: OwnerProof) -> None:
    """Delete a guild. User clients call this alias of delete_guild."""
    await delete_guild(scope, body)


async def prove_identity(scope: Scope, password: str | None) -> None:
    """Require a user's proof. A bot has nothing but its token."""
    if scope.caller.kind == "user":
        await reauthenticate(scope, password)


def actions_since(actions: Sequence[OwnerAction], user_id: int) -> Sequence[OwnerAction]:
    """Return a user's action among a guild's, and all later ones, which its undo reverts too."""
    for index, action in enumerate(actions):
        if action.user_id == user_id:
            return actions[index:]
    return []


async def _require_eligible_owner(scope: GuildScope, owner_id: int) -> None:
    """Reject a new owner who isn't a member with an active user account."""
    if owner_id not in scope.snapshot.members or owner_id in scope.snapshot.guests:
        raise ApiError(UNKNOWN_MEMBER)
    if scope.aggregate.user(owner_id).bot:
        raise invalid_form((("owner_id",), "USER_IS_BOT", "A bot cannot own a guild."))
    account = await scope.runtime.metadata.account(owner_id)
    if account is not None and account.disabled != ACTIVE:
        text = "This member's account is disabled. Choose another member."
        raise invalid_form((("owner_id",), "USER_IS_DISABLED", text))


def _new_action(scope: GuildScope, *, is_deletion: bool) -> OwnerAction:
    return OwnerAction(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=scope.caller.user_id or None,
        at_ms=scope.runtime.wall_ms(),
        is_deletion=is_deletion,
    )


async def _build_alerts(scope: GuildScope, type: SecurityEventType) -> list[SecurityEventCreate]:
    """Return the entry for the caller's security history, which only users have."""
    if scope.caller.kind != "user":
        return []
    guild, user_id = scope.guild, scope.caller.user_id
    return [
        await build_security_event(scope, type, guild.name, user_id=user_id, target_id=guild.id)
    ]
