"""The review of an account: its ways in, and what was recently created in its name.

Users and operators see the same list, and remove its items one by one.
"""

from collections.abc import Sequence

from msgspec import Struct, json
from msgspec.structs import replace

from hearth.actions.community.former_guilds import (
    describe_former_guilds,
    list_own_actions,
    restore_guild,
)
from hearth.actions.guilds.roles import delete_guild_member_role
from hearth.actions.oauth.integrations import delete_guild_integration
from hearth.actions.operator.account_deletion import erase_user, revoke_invite
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import UserSelector, find_user
from hearth.actions.users.auth.grants import BOT_ACCESS, ITEM_TYPES, Grant, load_grants
from hearth.actions.users.auth.history import build_security_event, client_params
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.login_methods import require_other_login_method
from hearth.actions.users.auth.recovery import announce_account_change
from hearth.actions.users.auth.revocation import plan_removal
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.users.email_addresses import prepare_removal_notice
from hearth.actions.users.relationships import delete_relationship
from hearth.actions.webhooks.webhooks import revoke_webhook
from hearth.core.errors import (
    INVALID_ACCOUNT_TYPE,
    UNAUTHORIZED,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.ids import created_ms
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.permissions import MFA_PERMISSIONS
from hearth.core.serialization import timestamp
from hearth.core.users.auth.access import Access, is_recent
from hearth.core.users.auth.security import (
    ItemId,
    ItemType,
    ReviewItem,
    ReviewObject,
    ReviewRemoval,
    SecurityEventType,
)
from hearth.core.users.relationships import RelationshipType
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, OperatorScope, Scope, SystemUserScope

AUTHORIZATION_BATCH = 500

MAX_LISTED_ITEMS = 100
"""Per type. The newest come first, and removing one reveals the next."""

_REMOVAL_EVENTS: dict[ItemType, SecurityEventType] = {
    "passkey": "passkey_removed",
    "identity": "identity_removed",
    "email": "email_removed",
    "second_factor": "second_factor_disabled",
}


_Creation = tuple[int, int | str, str, int]
"""A time, an ID, a name and a guild's ID or 0. Without a name, the ID is a user's."""


class UserItemSelector(UserSelector):
    """A user, and an item of their review."""

    type: ItemType
    id: ItemId


class GrantRemoval(Struct):
    """The access to remove. `login` is the hash of the user's token, or empty for an operator."""

    type: ItemType
    id: int
    login: bytes


@operation("GET", "/users/@me/security/review", extension=True)
async def review_my_account(scope: HumanScope) -> ReviewObject:
    """Return the ways into the caller's account, and what was created in its name in 30 days."""
    token = await require_active_session(scope)
    items = await load_review(scope.runtime, token.user_id, session_id=token.session)
    return ReviewObject(items=items)


@operation("POST", "/users/@me/security/review/remove", extension=True)
async def remove_review_item(scope: HumanScope, body: ReviewRemoval) -> None:
    """Remove an item of the caller's review. An item that is already gone is no error."""
    await reauthenticate(scope, body.password)
    await _remove(scope, scope.caller.user_id, body.type, body.id)


@operation()
async def review_user(scope: OperatorScope, body: UserSelector) -> ReviewObject:
    """List the ways into an account, and what was recently created in its name."""
    user = await find_user(scope.runtime, body.user)
    if user.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    return ReviewObject(items=await load_review(scope.runtime, user.id, session_id=None))


@operation()
async def remove_user_item(scope: OperatorScope, body: UserItemSelector) -> None:
    """Remove an item of a user's review."""
    user = await find_user(scope.runtime, body.user)
    await log_operator_action(scope, "remove_user_item", user.id)
    if not await _remove(scope, user.id, body.type, body.id):
        raise invalid_form((("id",), "UNKNOWN_ITEM", "The account has no such item."))


# The list


async def load_review(
    runtime: Runtime, user_id: int, *, session_id: int | None
) -> list[ReviewItem]:
    """Return a user's review, with the ways in first. An operator has no `session_id`."""
    wall_ms = runtime.wall_ms()
    created = await _load_creations(runtime, user_id)
    new_bots = {item.id for item in created if item.type == "application"}
    items: dict[tuple[ItemType, str], ReviewItem] = {}
    grants = await load_grants(runtime, user_id, ITEM_TYPES)
    addresses = {grant.name for grant in grants if grant.access is Access.EMAIL}
    for grant in sorted(grants, key=lambda grant: grant.access in BOT_ACCESS and grant.added_at_ms):
        item = grant.to_item(wall_ms, removable=_may_remove(grant, user_id, session_id, wall_ms))
        is_listed_elsewhere = (item.type == "bot" and item.id in new_bots) or (
            item.type == "former_email" and item.name in addresses
        )
        if not is_listed_elsewhere:
            items[item.type, item.id] = item  # A bot appears once, with its newest credential.
    return [*items.values(), *await _load_transfers(runtime, user_id), *created]


async def _load_transfers(runtime: Runtime, user_id: int) -> list[ReviewItem]:
    """Return the guilds that a user has given away, and can still take back."""
    actions = [row for row in await list_own_actions(runtime, user_id) if not row.is_deletion]
    return [
        ReviewItem(
            type="ownership",
            id=guild.id,
            name=guild.name,
            created_at=guild.created_at,
            recent=True,
            removable=True,
        )
        for guild in (await describe_former_guilds(runtime, actions)).guilds
    ]


def _may_remove(grant: Grant, user_id: int, session_id: int | None, wall_ms: int) -> bool:
    """Return whether a session may remove some access. An intruder must not cut off the owner."""
    if session_id is None:
        return True
    if grant.access is Access.FORMER_EMAIL:
        return grant.is_suspect(user_id, wall_ms) and grant.yields_to(created_ms(session_id))
    return not grant.is_managed


async def _load_creations(runtime: Runtime, user_id: int) -> list[ReviewItem]:
    """Return what was recently created in a user's name."""
    metadata, wall_ms = runtime.metadata, runtime.wall_ms()
    items: list[ReviewItem] = []

    async def add(type: ItemType, found: Sequence[_Creation]) -> None:
        recent = sorted((row for row in found if is_recent(row[0], wall_ms)), reverse=True)
        del recent[MAX_LISTED_ITEMS:]
        if not recent:
            return
        places = await metadata.get_guild_names([*{row[3] for row in recent} - {0}])
        user_ids = [int(id) for _, id, name, _ in recent if not name]
        await runtime.load_users(user_ids)
        for at_ms, id, name, guild_id in recent:
            item = ReviewItem(
                type=type,
                id=str(id),
                name=name or runtime.user(int(id)).username,
                place=places.get(guild_id),
                created_at=timestamp(at_ms),
                recent=True,
                removable=type != "operator",  # That takes the console's proof.
            )
            items.append(item)

    applications = await metadata.owned_applications(user_id)
    await add(
        "application", [(created_ms(row.id), row.bot_id, row.name, 0) for row in applications]
    )
    installs = await load_grants(runtime, user_id, [Access.INSTALLED_BOT])
    await add(
        "integration", [(row.added_at_ms, row.item_id, row.name, row.guild_id) for row in installs]
    )
    for guild_id in await metadata.user_guild_ids(user_id):
        await add("role", await _find_promotions(runtime, user_id, guild_id))
    webhooks = await metadata.list_webhooks_by_user(user_id)
    await add("webhook", [(created_ms(row.id), row.id, row.name, row.guild_id) for row in webhooks])
    invites = [
        (row.created_at_ms, row.code, row.code, row.guild_id)
        for row in await metadata.list_invites_by_user(user_id)
        if row.expires_at_ms is None or row.expires_at_ms > wall_ms
    ]
    await add("invite", invites)
    friends = [
        (row.since_ms, row.other_id, "", 0)
        for row in await metadata.relationships(user_id)
        if row.type in (RelationshipType.FRIEND, RelationshipType.OUTGOING)
    ]
    await add("friend", friends)
    operator_ids = {row.id for row in await metadata.operators()}
    appointed = {
        row.target_id: (row.at_ms, row.target_id, "", 0)
        for row in reversed(await metadata.operator_entries_by(user_id))
        if row.action in ("add_operator", "use_claim_link") and row.target_id in operator_ids
    }
    await add("operator", [*appointed.values()])
    return items


async def _find_promotions(runtime: Runtime, user_id: int, guild_id: int) -> list[_Creation]:
    """Return the moderator roles that a user has given, and that their members still have."""
    entries = await runtime.metadata.audit_entries(
        guild_id, MAX_LISTED_ITEMS, user_id=user_id, action_type=AuditAction.MEMBER_ROLE_UPDATE
    )
    given = {
        (entry.target_id or 0, int(role["id"])): created_ms(entry.id)
        for entry in reversed(entries)
        if is_recent(created_ms(entry.id), runtime.wall_ms())
        for change in json.decode(entry.changes or b"[]")
        if change["key"] == "$add"
        for role in change["new_value"]
    }
    if not given:
        return []
    member_ids = {member_id for member_id, _ in given}
    await runtime.load_users(member_ids)
    snapshot = (await runtime.load_aggregate(guild_id, members=member_ids)).snapshot
    if snapshot is None:
        return []
    found: list[_Creation] = []
    for (member_id, role_id), at_ms in given.items():
        member, role = snapshot.members.get(member_id), snapshot.roles.get(role_id)
        if member and role and role_id in member.roles and role.permissions & MFA_PERMISSIONS:
            name = f"{runtime.user(member_id).username}: {role.name}"
            found.append((at_ms, f"{guild_id}.{member_id}.{role_id}", name, guild_id))
    return found


# Removal


async def _remove(scope: Scope, user_id: int, type: ItemType, id: str) -> bool:
    """Remove an item, and return whether it was on the list."""
    runtime = scope.runtime
    session_id = (await require_active_session(scope)).session if scope.caller.token else None
    items = await load_review(runtime, user_id, session_id=session_id)
    item = next((item for item in items if (item.type, item.id) == (type, id)), None)
    if item is None:
        return False
    if not item.removable:
        message = "Only an operator can remove this, in the console."
        raise invalid_form((("id",), "NOT_REMOVABLE", message))
    match type:
        case "application":
            await dispatch(runtime, erase_user, SYSTEM, {"user_id": int(id)})
        case "integration":
            guild_id, application_id = map(int, id.split("."))
            params = {"guild_id": guild_id, "integration_id": application_id}
            await dispatch(runtime, delete_guild_integration, SYSTEM, params)
        case "role":
            guild_id, member_id, role_id = map(int, id.split("."))
            params = {"guild_id": guild_id, "user_id": member_id, "role_id": role_id}
            await dispatch(runtime, delete_guild_member_role, scope.caller, params)
        case "webhook":
            params = {"user_id": user_id, "webhook": int(id)}
            await dispatch(runtime, revoke_planted_webhook, SYSTEM, params)
        case "invite":
            params = {"user_id": user_id, "invite": id}
            await dispatch(runtime, revoke_planted_invite, SYSTEM, params)
        case "ownership":
            params = {"guild_id": int(id), "user_id": user_id}
            await dispatch(runtime, restore_guild, SYSTEM, params)
        case "friend":
            user = Principal(kind="user", user_id=user_id)
            await dispatch(runtime, delete_relationship, user, {"user_id": int(id)})
        case _:
            body = GrantRemoval(type, int(id), scope.caller.token)
            await dispatch(runtime, remove_grant, SYSTEM, client_params(scope, user_id), body)
    return True


@operation(lock="call")
async def remove_grant(scope: SystemUserScope, body: GrantRemoval) -> None:
    """Remove a way into an account, under its user's lock."""
    runtime, user_id = scope.runtime, scope.aggregate.id
    token = await runtime.metadata.token(body.login) if body.login else None
    if body.login and token is None:
        raise ApiError(UNAUTHORIZED)
    kinds = [access for access, type in ITEM_TYPES.items() if type == body.type]
    grants = [grant for grant in await load_grants(runtime, user_id, kinds) if grant.id == body.id]
    if not grants:
        return
    if body.login and body.type in ("passkey", "identity"):
        await require_other_login_method(runtime, user_id, body.id)
    plan = await plan_removal(scope, grants, keep=body.login)
    if not body.login:
        plan.record(await build_security_event(scope, "operator_action", "remove", is_quiet=True))
    elif event_type := _REMOVAL_EVENTS.get(body.type):
        name = None if body.type == "email" else grants[0].name or None
        plan.record(await build_security_event(scope, event_type, name))
    if address := plan.find(Access.EMAIL):
        # The owner's address must be able to undo this, as it can undo a change in the settings.
        wall_ms = runtime.wall_ms()
        take_back = token is not None and (
            not address.is_suspect(user_id, wall_ms)
            or address.is_known_to_be_owners(user_id, token.session, wall_ms)
        )
        plan.store += await prepare_removal_notice(scope, address.added_by, take_back=take_back)
    await announce_account_change(plan)
    await plan.commit()
    runtime.email.wakeup.set()


@operation()
async def revoke_planted_webhook(scope: SystemUserScope, webhook: int) -> None:
    """Delete a webhook that a user has created, unless somebody else has taken it over."""
    for row in await scope.runtime.metadata.list_webhooks_by_user(scope.aggregate.id):
        if row.id == webhook:
            await revoke_webhook(scope.runtime, row)


@operation()
async def revoke_planted_invite(scope: SystemUserScope, invite: str) -> None:
    """Delete an invite that a user has created."""
    if (row := await scope.runtime.metadata.invite(invite)) is not None:
        await revoke_invite(scope.runtime, row)


@operation(lock="call")
async def revoke_application_url(scope: SystemUserScope, url: str, added_at_ms: int) -> None:
    """Remove a redirect or install URL, and end the grants that it may have collected."""
    runtime, metadata = scope.runtime, scope.runtime.metadata
    application = await metadata.bot_application(scope.aggregate.id)
    if application is None:
        return
    others = tuple(other for other in application.redirect_uris if other != url)
    cleared = replace(application, redirect_uris=others)
    if application.custom_install_url == url:
        cleared = replace(cleared, custom_install_url=None)
    await runtime.commit(scope.aggregate, save=[cleared])
    while collected := await metadata.list_authorizations_via(
        application.id, url, added_at_ms, AUTHORIZATION_BATCH
    ):
        for authorization in collected:
            for webhook in await metadata.list_webhooks_by_user(authorization.user_id):
                is_new = created_ms(webhook.id) >= added_at_ms
                if is_new and webhook.application_id == application.id:
                    await revoke_webhook(runtime, webhook)
        await runtime.commit(scope.aggregate, delete=collected)
