"""The caller's own account, other users, and the caller's guilds (reference, "User resource").

Operations for users' clients are in discord-userdoccers, "Users".
"""

import asyncio

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.former_names import former_name_rows
from hearth.actions.messages.automod import screen_profile
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES, ImageChange, prepare_image_change
from hearth.actions.users.auth.former_usernames import build_rename_event
from hearth.actions.users.auth.grants import load_grants
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.passwords import make_credential
from hearth.actions.users.auth.registration import (
    require_username_available,
    username_taken_error,
)
from hearth.actions.users.auth.revocation import Revocation, plan_revocation
from hearth.actions.users.auth.security_emails import security_email_steps
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.users.email_addresses import (
    EmailChange,
    EmailConfirmation,
    decrypt_address,
    mark_confirmed,
    prepare_confirmation,
    prepare_email_change,
    prepare_removal_notice,
)
from hearth.core.commits import Entity
from hearth.core.errors import (
    MISSING_ACCESS,
    UNAUTHORIZED,
    UNKNOWN_USER,
    USERS_ONLY,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.guilds.members import member_object
from hearth.core.guilds.models import MyGuildObject, MyGuildsQuery, my_guild_object
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.operations import operation
from hearth.core.permissions import DISCORD_PERMISSIONS, resolve_permissions
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.core.users import usernames
from hearth.core.users.auth.access import Access, Trigger
from hearth.core.users.auth.models import (
    Account,
    MutualGuild,
    MyProfilePatch,
    MyUserPatch,
    ProfileMetadata,
    ProfileObject,
    ProfileQuery,
    ProfileUserObject,
)
from hearth.core.users.events import UserUpdate
from hearth.core.users.gateway import MAX_CONCURRENCY
from hearth.core.users.models import (
    PrivateUserObject,
    User,
    UserObject,
    private_user_object,
    user_object,
)
from hearth.core.users.ready import ReadyData
from hearth.core.users.relationships import RelationshipType
from hearth.runtime.follow_ups import is_retry
from hearth.runtime.languages import load_locale, locale_in
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, HumanScope, SystemUserScope, UserScope

USERNAME_CHANGE_RATE = Rate(2, per=3600)
"""Rate limit for changes of a username."""


async def render_own_user(
    runtime: Runtime,
    user_id: int,
    *,
    user: User | None = None,
    account: Account | None = None,
    mfa: bool | None = None,
    email: EmailChange | None = None,
) -> PrivateUserObject:
    """Serialize a user's own account. Keyword arguments override the stored values."""
    metadata = runtime.metadata
    # Read concurrently to reduce latency.
    _, stored, factor, address, locale = await asyncio.gather(
        runtime.load_users([user_id]),
        metadata.account(user_id),
        metadata.second_factor(user_id),
        metadata.get_email_address(user_id),
        load_locale(runtime, user_id),
    )
    mfa = factor is not None if mfa is None else mfa
    row = address if email is None else email.row
    return _render_private_user(
        runtime, user or runtime.user(user_id), account or stored, row, locale, mfa=mfa
    )


def render_ready_user(runtime: Runtime, user_id: int, ready: ReadyData) -> PrivateUserObject:
    """Serialize a user's own account for READY."""
    locale = locale_in(ready.personal.settings)
    user = runtime.user(user_id)
    return _render_private_user(runtime, user, ready.account, ready.address, locale, mfa=ready.mfa)


def _render_private_user(
    runtime: Runtime,
    user: User,
    stored: Account | None,
    row: EmailAddress | None,
    locale: str,
    *,
    mfa: bool,
) -> PrivateUserObject:
    account = stored or Account(user_id=user.id)
    return private_user_object(
        user,
        email=decrypt_address(runtime, row),
        verified=row is None or row.verified_at_ms is not None,
        mfa_enabled=mfa,
        locale=locale or account.locale,
        bio=account.bio,
        pronouns=account.pronouns,
        accent_color=account.accent_color,
        banner=account.banner,
        operator=(account.operator and runtime.settings.console) or UNSET,
    )


@operation("GET", "/users/@me", oauth="identify", runs_on="any_worker")
async def get_my_user(scope: UserScope) -> PrivateUserObject:
    """Return the caller's account. Bearer tokens need the `email` scope to see the address."""
    rendered, bearer = (
        await render_own_user(scope.runtime, scope.caller.user_id),
        scope.caller.bearer,
    )
    if bearer is not None:
        rendered.bio = rendered.pronouns = rendered.operator = rendered.dm_card = UNSET
        # Other services link accounts by a verified address.
        rendered.verified = rendered.verified and rendered.email is not None
        if "email" not in bearer.scopes:
            rendered.email = rendered.verified = UNSET
    return rendered


@operation("PATCH", "/users/@me", lock="call", rate=Rate(10, per=60), body_bytes=IMAGE_BODY_BYTES)
async def update_my_user(scope: UserScope, body: MyUserPatch) -> PrivateUserObject:
    """Update the caller's name, profile, images, email address or password.

    A new password ends all other sessions, and the response includes a new token. Gateway
    connections and push subscriptions of the old token end too.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    bot = scope.caller.kind == "bot"
    await runtime.users.refresh([caller_id])  # The whole row is written back.
    before = user = runtime.user(caller_id)
    email = None if bot else await prepare_email_change(runtime, caller_id, body.email)
    if not bot and (
        body.new_password or email is not None or body.username not in (UNSET, before.username)
    ):
        await reauthenticate(scope, body.password or None)
    if body.username is not UNSET:
        user = await _apply_username(scope, before, body.username, bot=bot)
    if body.global_name is not UNSET:
        if bot:
            raise ApiError(USERS_ONLY)
        user = replace(user, global_name=(body.global_name or "").strip() or None)
    old = await runtime.metadata.account(caller_id) or Account(user_id=caller_id)
    account = _apply_profile(old, body)
    images: list[Entity] = []
    delete: list[Entity] = []
    if body.avatar is not UNSET:
        change = await prepare_image_change(
            scope, "avatar", body.avatar, f"avatars/{caller_id}", user_id=caller_id
        )
        user = replace(user, avatar=change.hash)
        images, delete = change.save, change.delete
    account, banner = await _apply_banner(scope, account, body)
    save: list[Entity] = [] if user == before else [user]
    plan = Revocation(scope)
    if body.new_password:
        credential = await make_credential(caller_id, body.new_password)
        plan = await plan_revocation(scope, Trigger.PASSWORD_CHANGE)
        plan.store.append(credential)
        plan.steps += security_email_steps(scope, caller_id, "password")
        plan.record(await build_security_event(scope, "password_changed"))
    if not bot and user.username != before.username:
        plan.record(await build_rename_event(scope, before.username))
    profile_rows = [*([] if account == old else [account]), *images, *banner.save]
    plan.store += profile_rows
    plan.delete += delete + banner.delete
    if email is not None:
        await _plan_email_change(plan, user, email)
    rendered = await render_own_user(runtime, caller_id, user=user, account=account, email=email)
    if save or profile_rows or email is not None:
        plan.events.append(UserUpdate(caller_id, rendered))
    plan.steps += await show_user_steps(runtime, before) if save else []
    try:
        if plan.events or plan.delete:
            await plan.commit(save)
    except ConflictError as error:
        raise username_taken_error() from error
    if email is not None:
        runtime.email.wakeup.set()
    # A copy, because the event must not have the token.
    return replace(rendered, token=plan.new_token or UNSET)


async def _plan_email_change(plan: Revocation, user: User, change: EmailChange) -> None:
    """Replace or remove the caller's address. The old one can take that back for some days."""
    scope = plan.scope
    runtime, session = scope.runtime, (await require_active_session(scope)).session
    for old in await load_grants(runtime, user.id, [Access.EMAIL]):
        plan.end(old)
        take_back = old.can_take_back(user.id, session, runtime.wall_ms())
        plan.store += await prepare_removal_notice(scope, old.added_by, take_back=take_back)
    if change.row is not None:
        plan.store.append(change.row)
        if confirmation := await prepare_confirmation(scope, user, change.row):
            plan.store.append(confirmation)
    type = "email_removed" if change.row is None else "email_changed"
    plan.record(await build_security_event(scope, type))


async def show_user_steps(runtime: Runtime, before: User) -> list[Step]:
    """Return the follow-ups that tell a user's guilds of a new name or avatar."""
    names = {"username": before.username, "global_name": before.global_name or ""}
    return [
        Step("show_user", {"guild_id": guild_id, "user_id": before.id, **names})
        for guild_id in await runtime.metadata.user_guild_ids(before.id)
    ]


async def _apply_username(scope: UserScope, user: User, requested: str, *, bot: bool) -> User:
    """Return the user with another name; raise an error if the name is not available."""
    name = usernames.normalize_username(requested) if bot else usernames.parse_username(requested)
    display_name = usernames.bot_display_name(requested) if bot else user.global_name
    # Some libraries resend the current username with every update. Keep its capitalization.
    if name == user.username and display_name in (None, user.global_name):
        return user
    problem = usernames.bot_name_problem(name) if bot else usernames.username_problem(name)
    if problem is not None:
        raise invalid_form(problem)
    await require_username_available(scope.runtime, name, except_id=user.id)
    scope.rate_limit("update_my_user name", USERNAME_CHANGE_RATE)
    return replace(user, username=name, global_name=display_name, skeleton=usernames.skeleton(name))


def _apply_profile(account: Account, body: MyUserPatch | MyProfilePatch) -> Account:
    """Return the account with the changed profile."""
    if body.bio is not UNSET:
        account = replace(account, bio=(body.bio or "").strip())
    if body.pronouns is not UNSET:
        account = replace(account, pronouns=(body.pronouns or "").strip())
    if body.accent_color is not UNSET:
        account = replace(account, accent_color=body.accent_color)
    return account


async def _apply_banner(
    scope: UserScope, account: Account, body: MyUserPatch | MyProfilePatch
) -> tuple[Account, ImageChange]:
    """Return the account with the changed banner."""
    if body.banner is UNSET:
        return account, ImageChange(account.banner, [], [])
    caller_id = account.user_id
    change = await prepare_image_change(
        scope, "banner", body.banner, f"banners/{caller_id}", user_id=caller_id
    )
    return replace(account, banner=change.hash), change


@operation(lock="call")
async def show_user(scope: GuildScope) -> None:
    """Publish a member's new name or avatar to a guild, and record the former names."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    user_id = int(scope.params["user_id"])
    member = scope.snapshot.members.get(user_id)
    if member is not None:
        if is_retry(scope):  # The broadcast may have been lost too.
            await scope.runtime.users.refresh([user_id])
        user = scope.runtime.user(user_id)
        scope.publish([GuildMemberUpdate(member)], save=[user])
        current = {"username": user.username, "global_name": user.global_name or ""}
        previous = {key: str(scope.params.get(key, name)) for key, name in current.items()}
        renamed = previous != current and not member.nick
        if (after := await screen_profile(scope, member, renamed=renamed)) != member:
            await scope.commit(save=[after], events=[GuildMemberUpdate(after)])
        names, oldest = await former_name_rows(scope, user_id, previous.values(), current.values())
        if names:
            await scope.runtime.write(names, oldest)


@operation(lock="call")
async def confirm_address(scope: SystemUserScope, body: EmailConfirmation) -> None:
    """Mark a user's email address as confirmed, unless it has changed since the email."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    row = mark_confirmed(runtime, await runtime.metadata.get_email_address(user_id), body.mark)
    if row is not None:
        rendered = await render_own_user(runtime, user_id, email=EmailChange(row=row))
        await runtime.commit(
            scope.aggregate, events=[UserUpdate(user_id, rendered)], store_only=[row]
        )


@operation("PATCH", "/users/@me/profile", lock="call", body_bytes=IMAGE_BODY_BYTES, extension=True)
async def update_my_profile(scope: HumanScope, body: MyProfilePatch) -> ProfileMetadata:
    """Update the caller's profile."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    old = await runtime.metadata.account(caller_id) or Account(user_id=caller_id)
    account, banner = await _apply_banner(scope, _apply_profile(old, body), body)
    if account != old:
        rendered = await render_own_user(runtime, caller_id, account=account)
        store_only = [account, *banner.save]
        await runtime.commit(
            scope.aggregate,
            delete=banner.delete,
            events=[UserUpdate(caller_id, rendered)],
            store_only=store_only,
        )
    return _profile_metadata(account)


def _profile_metadata(account: Account) -> ProfileMetadata:
    return ProfileMetadata(
        bio=account.bio,
        pronouns=account.pronouns,
        accent_color=account.accent_color,
        banner=account.banner,
    )


@operation("GET", "/users/{user_id}/profile", extension=True)
async def get_user_profile(scope: HumanScope, user_id: int, query: ProfileQuery) -> ProfileObject:
    """Return the profile of a friend, or of a user who shares a guild or a DM with the caller.

    Sending a friend request shows the sender's profile to the recipient.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await runtime.load_users([user_id])
    user = runtime.cached_user_in(scope.aggregate.id, user_id)
    if user is None:
        raise ApiError(UNKNOWN_USER)
    own_ids = set(await runtime.metadata.user_guild_ids(caller_id))
    shared_ids = [
        guild_id
        for guild_id in await runtime.metadata.user_guild_ids(user_id)
        if guild_id in own_ids
    ]
    relation = await runtime.relationships.get_type(user_id, caller_id)
    acquainted = bool(shared_ids) or relation in (
        RelationshipType.FRIEND,
        RelationshipType.OUTGOING,
    )
    if (
        not acquainted
        and user_id != caller_id
        and not await _has_shared_dm(runtime, caller_id, user_id)
    ):
        raise ApiError(MISSING_ACCESS)
    account = await runtime.metadata.account(user_id) or Account(user_id=user_id)
    public = user_object(user)
    rendered = ProfileObject(
        user=ProfileUserObject(
            **{name: getattr(public, name) for name in UserObject.__struct_fields__},
            bio=account.bio,
            banner=account.banner,
            accent_color=account.accent_color,
        ),
        user_profile=_profile_metadata(account),
    )
    mutual: list[MutualGuild] = []
    for guild_id in shared_ids:
        snapshot = await runtime.load_membership(guild_id, [user_id])
        member = None if snapshot is None else snapshot.members.get(user_id)
        if member is None:
            continue
        mutual.append(MutualGuild(id=str(guild_id), nick=member.nick))
        if guild_id == query.guild_id:
            rendered.guild_member = member_object(member, user)
            rendered.guild_member_profile = ProfileMetadata(
                bio=member.bio or "", banner=member.banner, guild_id=str(guild_id)
            )
    if query.with_mutual_guilds:
        rendered.mutual_guilds = mutual
    if query.with_mutual_friends or query.with_mutual_friends_count:
        # Anyone can open a DM, so a DM alone must not reveal a user's friends.
        visible = acquainted and user_id != caller_id and relation != RelationshipType.BLOCKED
        friend_ids = await _mutual_friend_ids(runtime, caller_id, user_id) if visible else []
        if query.with_mutual_friends_count:
            rendered.mutual_friends_count = len(friend_ids)
        if query.with_mutual_friends:
            await runtime.load_users(friend_ids)
            rendered.mutual_friends = [user_object(runtime.user(id)) for id in friend_ids]
    return rendered


async def _mutual_friend_ids(runtime: Runtime, user_id: int, other_id: int) -> list[int]:
    """Return the friends that two users have in common, sorted by ID."""

    async def friend_ids(owner_id: int) -> set[int]:
        rows = await runtime.metadata.relationships(owner_id)
        return {row.other_id for row in rows if row.type == RelationshipType.FRIEND}

    return sorted(await friend_ids(user_id) & await friend_ids(other_id))


async def _has_shared_dm(runtime: Runtime, user_id: int, other_id: int) -> bool:
    """Return whether two users share a DM."""
    own_ids = set(await runtime.metadata.dm_channel_ids(user_id))
    return not own_ids.isdisjoint(await runtime.metadata.dm_channel_ids(other_id))


@operation("GET", "/users/{user_id}", runs_on="any_worker")
async def get_user(scope: UserScope, user_id: int) -> UserObject:
    """Return a user by ID."""
    await scope.runtime.load_users([user_id])
    user = scope.runtime.cached_user(user_id)
    if user is None:
        raise ApiError(UNKNOWN_USER)
    guild_id = user.imported_in
    if guild_id and guild_id not in await scope.runtime.metadata.user_guild_ids(
        scope.caller.user_id
    ):
        raise ApiError(UNKNOWN_USER)  # Strangers must not learn who was in the old community.
    return user_object(user)


@operation("GET", "/users/@me/guilds", oauth="guilds")
async def list_my_guilds(scope: UserScope, query: MyGuildsQuery) -> list[MyGuildObject]:
    """Return the caller's guilds, sorted by ID."""
    caller_id = scope.caller.user_id
    runtime = scope.runtime
    ids = await runtime.metadata.user_guild_ids(caller_id)
    if query.shard is not None:
        ids = [guild_id for guild_id in ids if (guild_id >> 22) % MAX_CONCURRENCY == query.shard]
    if query.after is not None:
        after = query.after
        ids = [guild_id for guild_id in ids if guild_id > after][: query.limit]
    elif query.before is not None:
        before = query.before
        ids = [guild_id for guild_id in ids if guild_id < before][-query.limit :]
    else:
        ids = ids[: query.limit]
    guilds: list[MyGuildObject] = []
    for guild_id in ids:
        if query.with_counts:
            snapshot = (await runtime.load_aggregate(guild_id, members=[caller_id])).snapshot
        else:
            snapshot = await runtime.load_membership(guild_id, [caller_id])
        member = None if snapshot is None else snapshot.members.get(caller_id)
        if snapshot is not None and member is not None:
            permissions = resolve_permissions(snapshot, member, None, runtime.wall_ms())
            permissions &= DISCORD_PERMISSIONS
            guilds.append(my_guild_object(snapshot, caller_id, permissions, query.with_counts))
    return guilds
