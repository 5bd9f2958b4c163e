"""Loads the stored access to an account, with who has added it and when."""

from collections.abc import Collection

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.users.auth.former_usernames import find_suspect_rename
from hearth.actions.users.auth.login_methods import identity_object
from hearth.actions.users.auth.one_time_links import (
    EMAIL_RESET_KIND,
    OPERATOR_RESET_KIND,
    links_created_by,
)
from hearth.actions.users.auth.recovery_keys import KEY_TTL_MS
from hearth.actions.users.email_addresses import decrypt_address, load_former_addresses
from hearth.core.commits import Entity
from hearth.core.errors import ROUTE_NOT_FOUND, ApiError
from hearth.core.ids import created_ms, first_id
from hearth.core.serialization import timestamp
from hearth.core.users.auth.access import RECENT_MS, SETTLE_MS, Access, is_from_signup, is_recent
from hearth.core.users.auth.models import CALENDAR_KIND, RECOVERY_KEY_KIND
from hearth.core.users.auth.security import ItemType, ReviewItem, SecurityEvent, SecurityEventType
from hearth.core.users.models import Application
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime

BOT_ACCESS = Access.BOT_TOKEN, Access.CLIENT_SECRET, Access.INTERACTIONS_URL
"""The access that belongs to a bot's aggregate, and not to its owner's."""

ITEM_TYPES: dict[Access, ItemType] = {
    Access.PASSKEY: "passkey",
    Access.IDENTITY: "identity",
    Access.EMAIL: "email",
    Access.FORMER_EMAIL: "former_email",
    Access.SECOND_FACTOR: "second_factor",
    Access.RECOVERY_KEY: "recovery_key",
    Access.AUTHORIZATION: "authorization",
    **dict.fromkeys(BOT_ACCESS, "bot"),
    Access.APPLICATION_URL: "application_url",
}
"""The access that users get to see in a list."""

ENDED_TYPES: dict[Access, ItemType] = {
    **ITEM_TYPES,
    Access.USERNAME: "username",
    Access.WEBHOOK: "webhook",
    Access.WEBHOOK_URL: "webhook_url",
    Access.INVITE: "invite",
    Access.INSTALLED_BOT: "integration",
}
"""The access that a recovery reports if it ends it."""

_GUILD_ACCESS = Access.WEBHOOK, Access.INVITE, Access.INSTALLED_BOT
"""The access that belongs to a guild. Every earlier login may have added it."""

_ADDED_BY: dict[Access, tuple[SecurityEventType, ...]] = {
    Access.AUTHORIZATION: ("app_authorized",),
    Access.CALENDAR: ("calendar_address_viewed",),
    Access.RECOVERY_KEY: ("recovery_key_created", "secured"),
    Access.PASSKEY: ("passkey_added",),
    Access.IDENTITY: ("identity_added",),
    Access.SECOND_FACTOR: ("second_factor_enabled",),
    Access.BACKUP_CODE: ("backup_codes_created", "secured"),
    Access.EMAIL: ("email_changed", "email_restored"),
    Access.BOT_TOKEN: ("bot_token_reset",),
    Access.CLIENT_SECRET: ("app_secret_reset",),
    Access.INTERACTIONS_URL: ("app_changed",),
    **dict.fromkeys(_GUILD_ACCESS, ("login",)),
}

_LINK_KINDS = {
    Access.EMAILED_RESET_LINK: EMAIL_RESET_KIND,
    Access.OPERATOR_RESET_LINK: OPERATOR_RESET_KIND,
    Access.RECOVERY_KEY: RECOVERY_KEY_KIND,
    Access.CALENDAR: CALENDAR_KIND,
}


class Grant(Struct, kw_only=True):
    """One piece of access. It ends with its `rows`, or with a `step` in another aggregate.

    `session_ids` are the sessions that may have added it. `added_at_ms` is 0 if unknown.
    """

    access: Access
    rows: list[Entity] = []
    step: Step | None = None
    id: int = 0
    guild_id: int = 0
    name: str = ""
    added_at_ms: int = 0
    session_ids: set[int | None] = set()
    is_managed: bool = False
    """Whether the server's rules for a provider depend on it, so only an operator may remove it."""

    @property
    def added_by(self) -> int | None:
        """One of `session_ids`. An address has no more."""
        return next(iter(self.session_ids), None)

    @property
    def item_id(self) -> str:
        """Its ID in the review."""
        if self.access is Access.INVITE:
            return self.name
        return f"{self.guild_id}.{self.id}" if self.guild_id else str(self.id)

    def is_suspect(self, user_id: int, wall_ms: int, *, trusts_signup: bool = True) -> bool:
        """Return whether an intruder may have added it.

        Everything in a young account is recent. With `trusts_signup`, what its first session set
        up on the first day is exempt.
        """
        if self.access is Access.RECOVERY_KEY:
            return bool(self.session_ids)  # The key from the sign-up has no entry in the history.
        is_exempt = trusts_signup and len(self.session_ids) == 1
        if is_exempt and is_from_signup(user_id, self.added_by, self.added_at_ms):
            return False
        return is_recent(self.added_at_ms, wall_ms)

    def yields_to(self, held_since_ms: int) -> bool:
        """Return whether a session, address or key that somebody has held since then may end it.

        A replaced address can take the account back. A later login may be the intruder that
        it would remove, so neither their password nor their own recovery may cancel its link.
        """
        return self.access is not Access.FORMER_EMAIL or held_since_ms < self.added_at_ms

    def can_take_back(self, user_id: int, session_id: int, wall_ms: int) -> bool:
        """Return whether an address that a session shuts out gets a link that undoes this.

        An owner who removes an intruder's address must not hand it a way back.
        """
        if not self.is_suspect(user_id, wall_ms):
            return True
        is_from_newer_session = (self.added_by or 0) > session_id
        return wall_ms - self.added_at_ms > SETTLE_MS and not is_from_newer_session

    def is_known_to_be_owners(self, user_id: int, session_id: int, wall_ms: int) -> bool:
        """Return whether an established session added an address well before this one began.

        A later login that removes it may have nothing but the password, so it can be taken back.
        """
        if self.added_by is None or created_ms(session_id) < self.added_at_ms:
            return False
        is_new_login = is_recent(created_ms(self.added_by), self.added_at_ms)
        is_established = self.added_by == user_id or not is_new_login
        return is_established and wall_ms - self.added_at_ms > SETTLE_MS

    def to_item(self, wall_ms: int, *, removable: bool) -> ReviewItem:
        """Return it as its user sees it."""
        return ReviewItem(
            type=ENDED_TYPES[self.access],
            id=self.item_id,
            name=self.name,
            created_at=timestamp(self.added_at_ms) if self.added_at_ms else None,
            recent=is_recent(self.added_at_ms, wall_ms),
            removable=removable,
        )


async def load_grants(
    runtime: Runtime, user_id: int, kinds: Collection[Access], *, with_hidden: bool = False
) -> list[Grant]:
    """Return a user's access of these kinds. Sessions and passwords are not included.

    `with_hidden` adds the access that would come back with a deleted guild.
    """
    changes: list[SecurityEvent] = []
    if types := sorted({type for access in kinds for type in _ADDED_BY.get(access, ())}):
        after = first_id(runtime.wall_ms() - RECENT_MS)
        changes = await runtime.metadata.security_changes(user_id, types, after)
    grants: list[Grant] = []
    for access in kinds:
        hidden = await _load_hidden(runtime, user_id, access) if with_hidden else []
        for grant in [*await _load(runtime, user_id, access), *hidden]:
            _apply_history(grant, changes)
            grants.append(grant)
    return grants


async def require_grant(runtime: Runtime, user_id: int, access: Access, id: int) -> Grant:
    """Return one piece of a user's access, or raise 404."""
    for grant in await load_grants(runtime, user_id, [access]):
        if grant.id == id:
            return grant
    raise ApiError(ROUTE_NOT_FOUND)


def _apply_history(grant: Grant, changes: list[SecurityEvent]) -> None:
    types = _ADDED_BY.get(grant.access, ())
    events = [row for row in changes if row.type in types and row.target_id in (None, grant.id)]
    if grant.access in _GUILD_ACCESS:
        earlier = [row for row in events if created_ms(row.id) <= grant.added_at_ms]
        grant.session_ids = {row.session_id for row in earlier}
        return
    if not events:
        return
    if grant.access in (Access.PASSKEY, Access.IDENTITY):
        # Entries of earlier versions don't name their method, so each may be about any.
        grant.session_ids = {row.session_id for row in events}
        return
    # Only with these does an earlier session's secret stay valid.
    if grant.access not in (Access.AUTHORIZATION, Access.CALENDAR):
        events = events[-1:]
    grant.session_ids = {row.session_id for row in events}
    if grant.access is not Access.EMAIL:  # An address counts from its confirmation.
        grant.added_at_ms = max(grant.added_at_ms, created_ms(events[-1].id))


async def _load(runtime: Runtime, user_id: int, access: Access) -> list[Grant]:
    metadata = runtime.metadata
    match access:
        case Access.AUTHORIZATION:
            return await _load_authorizations(runtime, user_id)
        case Access.CONSOLE_LINK:
            return [Grant(access=access, rows=[*await links_created_by(runtime, user_id)])]
        case _ if access in _LINK_KINDS:
            return [
                Grant(access=access, rows=[row], added_at_ms=max(row.expires_at_ms - KEY_TTL_MS, 0))
                for row in await metadata.list_links_by_user(user_id)
                if row.kind == _LINK_KINDS[access]
            ]
        case Access.PASSKEY:
            return [
                Grant(
                    access=access,
                    rows=[row],
                    id=row.id,
                    name=row.name,
                    added_at_ms=created_ms(row.id),
                    session_ids={user_id},  # Only one from the sign-up has no entry in the history.
                )
                for row in await metadata.passkeys(user_id)
            ]
        case Access.IDENTITY:
            return await _load_identities(runtime, user_id)
        case Access.SECOND_FACTOR:
            if (factor := await metadata.second_factor(user_id)) is None:
                return []
            return [Grant(access=access, rows=[factor, *await metadata.recovery_codes(user_id)])]
        case Access.BACKUP_CODE:
            return [Grant(access=access, rows=[*await metadata.recovery_codes(user_id)])]
        case Access.EMAIL:
            return await _load_address(runtime, user_id)
        case Access.FORMER_EMAIL:
            return [
                Grant(
                    access=access,
                    rows=[row],
                    id=row.id,
                    name=decrypt_address(runtime, row) or "",
                    added_at_ms=row.verified_at_ms,
                    session_ids={row.session_id},
                )
                for row in await load_former_addresses(runtime, user_id)
            ]
        case Access.BOT_TOKEN | Access.CLIENT_SECRET | Access.INTERACTIONS_URL:
            applications = await metadata.owned_applications(user_id)
            found = [await _load_bot_access(runtime, row, access) for row in applications]
            return [grant for grant in found if grant is not None]
        case Access.APPLICATION_URL:
            return await _load_application_urls(runtime, user_id)
        case Access.INSTALLED_BOT:
            return await _load_installs(runtime, user_id)
        case Access.USERNAME:
            return await _load_rename(runtime, user_id)
        case Access.WEBHOOK_URL:
            return await _load_viewed_urls(runtime, user_id)
        case Access.WEBHOOK | Access.INVITE:
            return await _load_guild_access(runtime, user_id, access)
        case _:
            raise ValueError(f"{access} has no stored grants")


async def _load_hidden(runtime: Runtime, user_id: int, access: Access) -> list[Grant]:
    """Return a user's invites, webhooks or recently added bots in deleted guilds."""
    metadata = runtime.metadata

    def build(guild_id: int, name: str, added_at_ms: int, **target: int | str) -> Grant:
        step = Step("revoke_hidden_access", {"guild_id": guild_id, **target})
        return Grant(access=access, step=step, name=name, added_at_ms=added_at_ms)

    match access:
        case Access.INVITE:
            return [
                build(row.guild_id, row.code, row.created_at_ms, invite=row.code)
                for row in await metadata.list_hidden_invites(user_id)
            ]
        case Access.WEBHOOK:
            return [
                build(row.guild_id, row.name, created_ms(row.id), webhook=row.id)
                for row in await metadata.list_hidden_webhooks_by_user(user_id)
                if row.token_hash
            ]
        case Access.INSTALLED_BOT:
            return [
                build(row.guild_id, event.detail or "?", created_ms(event.id), bot=row.bot_id)
                for id, event in (await _load_bot_additions(runtime, user_id)).items()
                for row in await metadata.list_hidden_integrations(id)
                if row.user_id == user_id
            ]
        case _:
            return []


async def _load_authorizations(runtime: Runtime, user_id: int) -> list[Grant]:
    grants: list[Grant] = []
    for row in await runtime.metadata.list_authorizations(user_id):
        application = await runtime.applications.find(row.application_id)
        grant = Grant(
            access=Access.AUTHORIZATION,
            rows=[row],
            id=row.application_id,
            name="" if application is None else application.name,
            added_at_ms=row.created_at_ms,
        )
        grants.append(grant)
    return grants


async def _load_identities(runtime: Runtime, user_id: int) -> list[Grant]:
    return [
        Grant(
            access=Access.IDENTITY,
            rows=[row],
            id=row.id,
            name=provider_name(runtime, row.issuer),
            added_at_ms=created_ms(row.id),
            session_ids={user_id},  # Only one from the sign-up has no entry in the history.
            is_managed=identity_object(runtime, row).managed,
        )
        for row in await runtime.metadata.identities(user_id)
    ]


def provider_name(runtime: Runtime, issuer: str) -> str:
    """Return the name under which users know a single sign-on provider."""
    providers = runtime.auth.sso_providers.values()
    return next((provider.name for provider in providers if provider.issuer == issuer), issuer)


async def _load_address(runtime: Runtime, user_id: int) -> list[Grant]:
    row = await runtime.metadata.get_email_address(user_id)
    if row is None:
        return []
    links = await runtime.metadata.list_links_by_user(user_id)
    grant = Grant(
        access=Access.EMAIL,
        rows=[row, *(link for link in links if link.kind == EMAIL_RESET_KIND)],
        name=decrypt_address(runtime, row) or "",
        # An unconfirmed address can still be confirmed, so it counts as new.
        added_at_ms=row.verified_at_ms or runtime.wall_ms(),
    )
    return [grant]


async def _load_bot_access(
    runtime: Runtime, application: Application, access: Access
) -> Grant | None:
    step = Step("revoke_bot_access", {"user_id": application.bot_id, "access": access.name})
    grant = Grant(access=access, step=step, id=application.bot_id, name=application.name)
    if access is Access.BOT_TOKEN:
        tokens = await runtime.metadata.user_tokens(application.bot_id)
        return replace(grant, added_at_ms=tokens[-1].created_at_ms) if tokens else None
    grant.added_at_ms = created_ms(application.id)
    if access is Access.CLIENT_SECRET:
        return grant if application.secret_hash else None
    return grant if application.interactions_endpoint_url else None


async def _load_application_urls(runtime: Runtime, user_id: int) -> list[Grant]:
    grants: list[Grant] = []
    for application in await runtime.metadata.owned_applications(user_id):
        for url in application.user_urls:
            event = await runtime.metadata.last_url_addition(user_id, application.bot_id, url)
            if event is None:
                continue
            added_at_ms = created_ms(event.id)
            params = {"user_id": application.bot_id, "url": url, "added_at_ms": added_at_ms}
            grant = Grant(
                access=Access.APPLICATION_URL,
                step=Step("revoke_application_url", params),
                id=event.id,
                name=url,
                added_at_ms=added_at_ms,
                session_ids={event.session_id},
            )
            grants.append(grant)
    return grants


async def _load_rename(runtime: Runtime, user_id: int) -> list[Grant]:
    """Return a recent change of the username, under the name that it has replaced."""
    change = await find_suspect_rename(runtime, user_id)
    if change is None or change.skeleton is None:
        return []
    name = change.detail or ""
    holder = await runtime.metadata.user_by_skeleton(change.skeleton)
    # A node of version 0.2.0, or a restore, may have given the name to somebody else.
    if holder is not None and (holder.id != user_id or holder.username == name):
        return []
    grant = Grant(
        access=Access.USERNAME,
        name=name,
        added_at_ms=created_ms(change.id),
        session_ids={change.session_id},
    )
    return [grant]


async def _load_bot_additions(runtime: Runtime, user_id: int) -> dict[int, SecurityEvent]:
    """Return the last recent addition to a guild of each application."""
    after = first_id(runtime.wall_ms() - RECENT_MS)
    events = await runtime.metadata.security_changes(user_id, ["bot_added"], after)
    return {event.target_id or 0: event for event in events}


async def _load_installs(runtime: Runtime, user_id: int) -> list[Grant]:
    """Return the bots that a user has recently added to guilds, whoever owns them."""
    return [
        Grant(
            access=Access.INSTALLED_BOT,
            step=Step("delete_guild_integration", {"guild_id": row.guild_id, "integration_id": id}),
            id=id,
            guild_id=row.guild_id,
            name=event.detail or "?",
            added_at_ms=created_ms(event.id),
        )
        for id, event in (await _load_bot_additions(runtime, user_id)).items()
        for row in await runtime.metadata.list_integrations(id)
        if row.user_id == user_id
    ]


async def _load_viewed_urls(runtime: Runtime, user_id: int) -> list[Grant]:
    """Return the guilds whose webhook URLs were recently viewed, and the new logins that did."""
    wall_ms = runtime.wall_ms()
    after = first_id(wall_ms - RECENT_MS)
    events = await runtime.metadata.security_changes(user_id, ["webhook_urls_viewed"], after)
    by_new_login = [row for row in events if is_recent(created_ms(row.session_id or 0), wall_ms)]
    return [
        Grant(
            access=Access.WEBHOOK_URL,
            step=Step("replace_reader_tokens", {"guild_id": id, "reader_id": user_id}),
            id=id,
            name=last.detail or "?",
            added_at_ms=created_ms(last.id),
            session_ids={row.session_id for row in by_new_login if row.target_id == id},
        )
        for id, last in {event.target_id or 0: event for event in events}.items()
    ]


async def _load_guild_access(runtime: Runtime, user_id: int, access: Access) -> list[Grant]:
    """Return the invites, or the webhooks with a URL, that a user has created."""
    if access is Access.INVITE:
        return [
            Grant(
                access=access,
                step=Step("revoke_planted_invite", {"user_id": user_id, "invite": row.code}),
                name=row.code,
                added_at_ms=row.created_at_ms,
            )
            for row in await runtime.metadata.list_invites_by_user(user_id)
            if row.expires_at_ms is None or row.expires_at_ms > runtime.wall_ms()
        ]
    return [
        Grant(
            access=access,
            step=Step("revoke_planted_webhook", {"user_id": user_id, "webhook": row.id}),
            id=row.id,
            name=row.name,
            added_at_ms=created_ms(row.id),
        )
        for row in await runtime.metadata.list_webhooks_by_user(user_id)
        if row.token_hash
    ]
