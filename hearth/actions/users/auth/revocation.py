"""Ends access to an account, as the table in `core/users/auth/access.py` says."""

from collections.abc import Collection, Iterable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.users.auth.grants import ENDED_TYPES, Grant, load_grants
from hearth.actions.users.auth.revoked_sessions import revocation_rows
from hearth.actions.users.auth.tokens import make_token, session_id_hash
from hearth.core.commits import Entity
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.events.base import Event
from hearth.core.operations import operation
from hearth.core.ports.preconditions import Precondition
from hearth.core.users.auth.access import EFFECTS, RECOVERIES, Access, Effect, Trigger
from hearth.core.users.auth.security import ReviewItem
from hearth.core.users.events import AuthSessionChange, SecurityEventCreate
from hearth.core.users.models import Credential, Token
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import Scope, SystemUserScope

_NOT_GRANTS = {
    Access.OWN_SESSION,
    Access.OTHER_SESSION,
    Access.SCHEDULED_MESSAGE,
    Access.PASSWORD,
}
"""Planned separately."""

_ENDING_EFFECTS = Effect.ENDS, Effect.RECENT, Effect.AFTER_LOGIN, Effect.PLANTED


class Revocation(Struct):
    """One transaction that ends access. Callers add their own rows and events before `commit`."""

    scope: Scope
    trigger: Trigger | None = None
    delete: list[Entity] = []
    store: list[Entity | Precondition] = []
    events: list[Event] = []
    steps: list[Step] = []
    sessions: list[Token] = []
    grants: list[Grant] = []
    """The sessions and the other access that end."""
    ends_password: bool = False
    new_token: str = ""
    """The caller's next token, if theirs is renewed."""

    def end(self, grant: Grant) -> None:
        """Add one piece of access."""
        self.grants.append(grant)
        self.delete += [row for row in grant.rows if row not in self.delete]
        if grant.step is not None:
            self.steps.append(grant.step)

    def find(self, access: Access) -> Grant | None:
        """Return the first access of a kind that ends."""
        return next((grant for grant in self.grants if grant.access is access), None)

    def ends(self, access: Access) -> bool:
        """Return whether any access of a kind ends."""
        return self.find(access) is not None

    def record(self, event: SecurityEventCreate) -> None:
        """Add an entry of the security history."""
        self.store.append(event.row)
        self.events.append(event)

    def ended_items(self) -> list[ReviewItem]:
        """Return what the user may want to set up again."""
        wall_ms = self.scope.runtime.wall_ms()
        shown = (grant for grant in self.grants if grant.access in ENDED_TYPES)
        items = (grant.to_item(wall_ms, removable=False) for grant in shown)
        return [*{(item.type, item.id): item for item in items}.values()]

    async def commit(self, save: Sequence[Entity] = ()) -> None:
        """Store and publish the change, and run its steps."""
        scope = self.scope
        async with follow_up(scope, *self.steps) as entries:
            store = [*self.store, *entries]
            await scope.runtime.commit(
                scope.aggregate, save=save, delete=self.delete, events=self.events, store_only=store
            )


async def plan_revocation(
    scope: Scope,
    trigger: Trigger,
    *,
    sessions: Collection[Token] = (),
    chosen: Collection[Access] = (),
    spared: Collection[Access] = (),
    keep_method_id: int | None = None,
    is_proven: bool = True,
    erases_dm_key: bool = False,
    trusts_signup: bool = False,
    held_since_ms: int = 0,
) -> Revocation:
    """Return all that an event ends for the user of the scope, whose lock the caller holds.

    `sessions` and the kinds of access in `chosen` end in any case. `spared` and
    `keep_method_id` stay, because the caller has just used them. Only a request that `is_proven` by
    more than a token makes devices erase their drafts, and with `erases_dm_key` also that key.
    With `trusts_signup`, what the user set up when they signed up doesn't count as recent.
    `held_since_ms` is when the caller got the session, address or key with which they recover the
    account. It is 0 for an operator.
    """
    runtime, user_id = scope.runtime, scope.aggregate.id
    effects = {access: row[trigger] for access, row in EFFECTS.items()}
    plan = Revocation(scope, trigger)
    effects |= dict.fromkeys(spared, Effect.STAYS)
    remaining = await _plan_sessions(plan, effects, sessions)
    if is_proven:
        plan.store += revocation_rows(runtime, plan.sessions, erases_dm_key=erases_dm_key)
    ended_ids = {token.session for token in plan.sessions}

    def applies(access: Access) -> bool:
        return access in chosen or effects[access] in _ENDING_EFFECTS

    def should_end(grant: Grant) -> bool:
        if grant.access in chosen:
            return True
        if effects[grant.access] is Effect.PLANTED:
            if len(remaining) > 1:
                return not ended_ids.isdisjoint(grant.session_ids)
            # All other devices are out, including those that have logged themselves out.
            return bool(grant.session_ids - remaining)
        if effects[grant.access] is Effect.AFTER_LOGIN:
            return bool(grant.session_ids - {user_id})  # The sign-up is no login.
        if grant.is_managed or not grant.yields_to(held_since_ms):
            return False
        if effects[grant.access] is Effect.RECENT:
            return grant.is_suspect(user_id, runtime.wall_ms(), trusts_signup=trusts_signup)
        return grant.id != keep_method_id

    kinds = [access for access in Access if access not in _NOT_GRANTS and applies(access)]
    for grant in await load_grants(runtime, user_id, kinds, with_hidden=True):
        if should_end(grant):
            plan.end(grant)
    if applies(Access.PASSWORD) and (old := await runtime.metadata.credential(user_id)):
        plan.store.append(Credential(user_id=user_id, password_hash=""))
        plan.ends_password = bool(old.password_hash)
    if trigger in RECOVERIES:  # A later login from the intruder's device must send an email.
        plan.delete += await runtime.metadata.list_known_devices(user_id)
    return plan


async def _plan_sessions(
    plan: Revocation, effects: dict[Access, Effect], chosen: Collection[Token]
) -> set[int]:
    """End sessions, and return the IDs of the others.

    More access follows, because it refers to their token or checks it.
    """
    scope = plan.scope
    runtime, user_id = scope.runtime, scope.aggregate.id
    surviving: dict[bytes, bytes] = {}
    tokens = await runtime.metadata.user_tokens(user_id)
    for token in tokens:
        is_own = token.hash == scope.caller.token
        effect = effects[Access.OWN_SESSION if is_own else Access.OTHER_SESSION]
        if effect is Effect.STAYS or (effect is Effect.CHOSEN and token not in chosen):
            surviving[token.hash] = token.hash
            continue
        plan.delete.append(token)
        if effect is Effect.RENEWED:
            surviving[token.hash] = _renew(plan, token)
        else:
            plan.sessions.append(token)
    if effects[Access.OWN_SESSION] is Effect.RENEWED and scope.caller.token and not plan.new_token:
        raise ApiError(UNAUTHORIZED)
    if effects[Access.SCHEDULED_MESSAGE] in (Effect.WITH_SESSION, Effect.ENDS):
        trusted = {} if effects[Access.SCHEDULED_MESSAGE] is Effect.ENDS else surviving
        held, events = await hold_scheduled(runtime, user_id, trusted)
        plan.store += held
        plan.events += events
    return {token.session for token in tokens if token.hash in surviving}


def _renew(plan: Revocation, old: Token) -> bytes:
    """Give a session a new token, and return its hash."""
    plan.new_token, made = make_token(plan.scope.runtime, old.user_id)
    new = replace(old, hash=made.hash, created_at_ms=made.created_at_ms, session_id=old.session)
    plan.store.append(new)
    plan.events.append(
        AuthSessionChange(old.user_id, old.hash, old.hash, session_id_hash(new.hash))
    )
    return new.hash


async def plan_removal(scope: Scope, grants: Iterable[Grant], keep: bytes = b"") -> Revocation:
    """Return the end of some access, and of the sessions that it has opened, except `keep`."""
    grants = [*grants]
    tokens = await scope.runtime.metadata.user_tokens(scope.aggregate.id)
    opened = [
        token
        for token in tokens
        if token.hash != keep and any(_may_have_opened(grant, token) for grant in grants)
    ]
    plan = Revocation(scope)
    if opened:
        plan = await plan_revocation(scope, Trigger.DEVICE_LOGOUT, sessions=opened)
    for grant in grants:
        plan.end(grant)
    return plan


def _may_have_opened(grant: Grant, token: Token) -> bool:
    if grant.access not in (Access.PASSKEY, Access.IDENTITY):
        return False
    if token.method_id is None:  # An earlier version didn't record it.
        return token.session > grant.id
    return token.method_id == grant.id


@operation(lock="call")
async def revoke_bot_access(scope: SystemUserScope, access: str) -> None:
    """Revoke a bot's tokens, client secret or interactions endpoint, under the bot's lock."""
    runtime, bot_id = scope.runtime, scope.aggregate.id
    application = await runtime.metadata.bot_application(bot_id)
    if application is None:
        return
    if Access[access] is Access.BOT_TOKEN:
        plan = await plan_revocation(scope, Trigger.FULL_LOGOUT)
        # With the token, an intruder could also create webhooks, and list other people's.
        for guild_id in await runtime.metadata.user_guild_ids(bot_id):
            params: dict[str, int | str] = {"guild_id": guild_id, "reader_id": bot_id}
            plan.steps.append(Step("replace_reader_tokens", params))
        await plan.commit()
    elif Access[access] is Access.CLIENT_SECRET:
        # The secret yields tokens for the owner's account.
        granted = await runtime.metadata.get_authorization(application.owner_id, application.id)
        cleared = replace(application, secret_hash=None)
        await runtime.commit(scope.aggregate, save=[cleared], delete=[granted] if granted else [])
    else:
        cleared = replace(application, interactions_endpoint_url=None)
        await runtime.commit(scope.aggregate, save=[cleared])
