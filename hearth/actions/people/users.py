"""The caller's own account, other users, and the caller's guilds (reference, "User resource").

Operations for people's clients are in discord-userdoccers, "Users".
"""

import asyncio

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.former_names import former_names
from hearth.actions.messages.assets import PICTURE_BODY_BYTES, PictureChange, set_picture
from hearth.actions.messages.automod import screen_profile
from hearth.actions.people.accounts import check_free, mailed_resets, password_links_of, taken
from hearth.actions.people.auth import make_credential, prove
from hearth.actions.people.emails import (
    Confirmation,
    EmailChange,
    confirmed,
    email_change,
    plain_address,
    tell_of_change,
)
from hearth.actions.people.login_letters import tell_of_password
from hearth.actions.people.sessions import renew_token
from hearth.core import names
from hearth.core.commits import Noun
from hearth.core.errors import (
    MISSING_ACCESS,
    UNAUTHORIZED,
    UNKNOWN_USER,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildMemberUpdate
from hearth.core.events.users import UserUpdate
from hearth.core.limits import Rate
from hearth.core.models.accounts import (
    Account,
    MutualGuild,
    MyProfilePatch,
    MyUserPatch,
    ProfileMetadata,
    ProfileObject,
    ProfileQuery,
    ProfileUserObject,
)
from hearth.core.models.entering import Entering
from hearth.core.models.guilds import MyGuildObject, MyGuildsQuery, my_guild_object
from hearth.core.models.mail import MailAddress
from hearth.core.models.members import member_object
from hearth.core.models.social import RelationshipType
from hearth.core.models.users import (
    PrivateUserObject,
    User,
    UserObject,
    private_user_object,
    user_object,
)
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import resolve
from hearth.core.ports.failures import Conflict
from hearth.world.gate import call
from hearth.world.languages import known_locale, locale_in
from hearth.world.rollback import best_effort
from hearth.world.scopes import AsPerson, InGuild, OfUser, SignedIn
from hearth.world.world import World

NAME_CHANGES = Rate(2, per=3600)
"""Rate limit for changes of a username."""


async def my_user(
    world: World,
    user_id: int,
    *,
    user: User | None = None,
    account: Account | None = None,
    mfa: bool | None = None,
    email: EmailChange | None = None,
) -> PrivateUserObject:
    """Return a user as shown to themselves. Arguments replace what would be read."""
    directory = world.directory
    # These reads begin together, which takes less time than one after the other.
    _, stored, factor, address, locale = await asyncio.gather(
        world.load_users([user_id]),
        directory.account(user_id),
        directory.second_factor(user_id),
        directory.mail_address(user_id),
        known_locale(world, user_id),
    )
    mfa = factor is not None if mfa is None else mfa
    row = address if email is None else email.row
    return _private(world, user or world.user(user_id), account or stored, row, locale, mfa=mfa)


def entering_user(world: World, user_id: int, found: Entering) -> PrivateUserObject:
    """Return a user who logs in as shown to themselves."""
    locale = locale_in(found.personal.settings)
    user = world.user(user_id)
    return _private(world, user, found.account, found.address, locale, mfa=found.mfa)


def _private(
    world: World,
    user: User,
    stored: Account | None,
    row: MailAddress | None,
    locale: str,
    *,
    mfa: bool,
) -> PrivateUserObject:
    account = stored or Account(user_id=user.id)
    return private_user_object(
        user,
        email=plain_address(world, row),
        verified=row is None or row.verified_at_ms is not None,
        mfa_enabled=mfa,
        locale=locale or account.locale,
        bio=account.bio,
        pronouns=account.pronouns,
        accent_color=account.accent_color,
        banner=account.banner,
        operator=(account.operator and world.settings.console) or UNSET,
    )


@operation("GET", "/users/@me", oauth="identify", anywhere=True)
async def get_my_user(here: SignedIn) -> PrivateUserObject:
    """Return the caller's own account. A Bearer token sees the address with the scope `email`."""
    shown, bearer = await my_user(here.world, here.who.user_id), here.who.bearer
    if bearer is not None:
        shown.bio = shown.pronouns = shown.operator = UNSET
        # Other services link accounts by a verified address.
        shown.verified = shown.verified and shown.email is not None
        if "email" not in bearer.scopes:
            shown.email = shown.verified = UNSET
    return shown


@operation(
    "PATCH",
    "/users/@me",
    commits=True,
    rate=Rate(10, per=60),
    body_bytes=PICTURE_BODY_BYTES,
)
async def update_my_user(here: SignedIn, body: MyUserPatch) -> PrivateUserObject:
    """Change the caller's name, profile, pictures, e-mail address or password.

    A new password ends all other sessions, and the reply has a new token.
    """
    world, me = here.world, here.who.user_id
    bot = here.who.kind == "bot"
    await world.load_users([me])
    before = user = world.user(me)
    email = None if bot else await email_change(world, me, body.email)
    if not bot and (
        body.new_password or email is not None or body.username not in (UNSET, before.username)
    ):
        await prove(here, body.password or None)
    if body.username is not UNSET:
        user = await _renamed(here, before, body.username, bot=bot)
    if body.global_name is not UNSET:
        if bot:
            raise Refused(USERS_ONLY)
        user = replace(user, global_name=(body.global_name or "").strip() or None)
    old = await world.directory.account(me) or Account(user_id=me)
    account = _described(old, body)
    pictures: list[Noun] = []
    delete: list[Noun] = []
    if body.avatar is not UNSET:
        made = await set_picture(world, "avatar", body.avatar, f"avatars/{me}", user_id=me)
        user = replace(user, avatar=made.hash)
        pictures, delete = made.save, made.delete
    account, banner = await _bannered(here, account, body)
    save: list[Noun] = [] if user == before else [user]
    beside: list[Noun] = [] if account == old else [account]
    beside += pictures + banner.save
    delete += banner.delete
    if email is not None:
        beside += email.save
        delete += email.delete
        delete += await mailed_resets(world, me)
    shown = await my_user(world, me, user=user, account=account, email=email)
    tell = [UserUpdate(me, shown)] if save or beside or email is not None else []
    try:
        if body.new_password:
            beside.append(await make_credential(me, body.new_password))
            # Somebody who had the account can have authorized an application of their own.
            delete += await world.directory.authorizations(me)
            delete += await password_links_of(world, me)
            token = await renew_token(here, save=save, beside=beside, tell=tell, delete=delete)
            # Encode the user again: events for other sessions must not have the token.
            shown = await my_user(world, me, user=user, account=account, email=email)
            shown.token = token
            await tell_of_password(here, user)
        elif save or beside or delete:
            await world.commit(here.home, save, delete, tell, beside)
    except Conflict as error:
        raise taken() from error
    if email is not None:
        await tell_of_change(here, user, email)
    if user != before:
        was = {"user_id": me, "username": before.username, "global_name": before.global_name or ""}
        for guild_id in await world.directory.guilds_of(me):
            with best_effort("profile update"):
                await call(world, OPERATIONS["show_user"], SYSTEM, {"guild_id": guild_id, **was})
    return shown


async def _renamed(here: SignedIn, user: User, wish: str, *, bot: bool) -> User:
    """Return the user with another name; raise an error if the name is not available."""
    name = names.normal(wish)
    shown = names.spelling(wish) if bot else user.global_name
    # Some libraries send the present username with each change. That keeps the capitals.
    if name == user.username and shown in (None, user.global_name):
        return user
    wrong = names.bot_problem(name) if bot else names.problem(name)
    if wrong is not None:
        raise invalid_form(wrong)
    await check_free(here.world, name, but=user.id)
    here.limit("update_my_user name", NAME_CHANGES)
    return replace(user, username=name, global_name=shown, skeleton=names.skeleton(name))


def _described(account: Account, body: MyUserPatch | MyProfilePatch) -> Account:
    """Return the account with the changed profile."""
    if body.bio is not UNSET:
        account = replace(account, bio=(body.bio or "").strip())
    if body.pronouns is not UNSET:
        account = replace(account, pronouns=(body.pronouns or "").strip())
    if body.accent_color is not UNSET:
        account = replace(account, accent_color=body.accent_color)
    return account


async def _bannered(
    here: SignedIn, account: Account, body: MyUserPatch | MyProfilePatch
) -> tuple[Account, PictureChange]:
    """Return the account with the changed banner."""
    if body.banner is UNSET:
        return account, PictureChange(account.banner, [], [])
    me = account.user_id
    made = await set_picture(here.world, "banner", body.banner, f"banners/{me}", user_id=me)
    return replace(account, banner=made.hash), made


@operation(name="show_user", commits=True)
async def show_user(here: InGuild) -> None:
    """Tell a guild that a member's name or avatar has changed, and keep the former names."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    user_id = int(here.params["user_id"])
    member = here.snapshot.members.get(user_id)
    if member is not None:
        user = here.world.user(user_id)
        here.tell([GuildMemberUpdate(member)], save=[user])
        now = {"username": user.username, "global_name": user.global_name or ""}
        was = {key: str(here.params.get(key, name)) for key, name in now.items()}
        renamed = was != now and not member.nick
        if (after := await screen_profile(here, member, renamed=renamed)) != member:
            await here.commit(save=[after], tell=[GuildMemberUpdate(after)])
        names, oldest = await former_names(here, user_id, was.values(), now.values())
        if names:
            await here.world.write(names, oldest)


@operation(name="confirm_address", commits=True)
async def confirm_address(here: OfUser, body: Confirmation) -> None:
    """Mark a person's e-mail address as confirmed, unless it has changed since the mail."""
    world, user_id = here.world, int(here.params["user_id"])
    row = confirmed(world, await world.directory.mail_address(user_id), body.mark)
    if row is not None:
        shown = await my_user(world, user_id, email=EmailChange(row=row))
        await world.commit(here.home, [], [], [UserUpdate(user_id, shown)], [row])


@operation("PATCH", "/users/@me/profile", commits=True, body_bytes=PICTURE_BODY_BYTES)
async def update_my_profile(here: AsPerson, body: MyProfilePatch) -> ProfileMetadata:
    """Change the caller's profile."""
    world, me = here.world, here.who.user_id
    old = await world.directory.account(me) or Account(user_id=me)
    account, banner = await _bannered(here, _described(old, body), body)
    if account != old:
        shown = await my_user(world, me, account=account)
        beside = [account, *banner.save]
        await world.commit(here.home, [], banner.delete, [UserUpdate(me, shown)], beside)
    return _metadata(account)


def _metadata(account: Account) -> ProfileMetadata:
    return ProfileMetadata(
        bio=account.bio,
        pronouns=account.pronouns,
        accent_color=account.accent_color,
        banner=account.banner,
    )


@operation("GET", "/users/{user_id}/profile")
async def get_user_profile(here: AsPerson, user_id: int, query: ProfileQuery) -> ProfileObject:
    """Return the profile of a friend, or of a user who shares a guild or a DM with the caller.

    Sending a friend request shows the sender's profile to the recipient.
    """
    world, me = here.world, here.who.user_id
    await world.load_users([user_id])
    user = world.known_account(user_id)
    if user is None:
        raise Refused(UNKNOWN_USER)
    mine = set(await world.directory.guilds_of(me))
    both = [each for each in await world.directory.guilds_of(user_id) if each in mine]
    relation = await world.ties.of(user_id, me)
    acquainted = bool(both) or relation in (RelationshipType.FRIEND, RelationshipType.OUTGOING)
    if not acquainted and user_id != me and not await _share_a_channel(world, me, user_id):
        raise Refused(MISSING_ACCESS)
    account = await world.directory.account(user_id) or Account(user_id=user_id)
    said = user_object(user)
    shown = ProfileObject(
        user=ProfileUserObject(
            **{name: getattr(said, name) for name in UserObject.__struct_fields__},
            bio=account.bio,
            banner=account.banner,
            accent_color=account.accent_color,
        ),
        user_profile=_metadata(account),
    )
    mutual: list[MutualGuild] = []
    for guild_id in both:
        # This may be a copy of a guild that another process owns. Nothing changes it here.
        snapshot = (await world.home(guild_id)).snapshot
        member = None if snapshot is None else snapshot.members.get(user_id)
        if member is None:
            continue
        mutual.append(MutualGuild(id=str(guild_id), nick=member.nick))
        if guild_id == query.guild_id:
            shown.guild_member = member_object(member, user)
            shown.guild_member_profile = ProfileMetadata(
                bio=member.bio or "", banner=member.banner, guild_id=str(guild_id)
            )
    if query.with_mutual_guilds:
        shown.mutual_guilds = mutual
    if query.with_mutual_friends or query.with_mutual_friends_count:
        # Anybody can open a DM, so a DM alone must not reveal a user's friends.
        visible = acquainted and user_id != me and relation != RelationshipType.BLOCKED
        friend_ids = await _mutual_friend_ids(world, me, user_id) if visible else []
        if query.with_mutual_friends_count:
            shown.mutual_friends_count = len(friend_ids)
        if query.with_mutual_friends:
            await world.load_users(friend_ids)
            shown.mutual_friends = [user_object(world.user(id)) for id in friend_ids]
    return shown


async def _mutual_friend_ids(world: World, user_id: int, other_id: int) -> list[int]:
    """Return the friends that two users have in common, sorted by ID."""

    async def friend_ids(owner_id: int) -> set[int]:
        rows = await world.directory.relationships(owner_id)
        return {row.other_id for row in rows if row.type == RelationshipType.FRIEND}

    return sorted(await friend_ids(user_id) & await friend_ids(other_id))


async def _share_a_channel(world: World, one: int, other: int) -> bool:
    """Return whether two users share a private channel."""
    mine = set(await world.directory.private_channel_ids(one))
    return not mine.isdisjoint(await world.directory.private_channel_ids(other))


@operation("GET", "/users/{user_id}", anywhere=True)
async def get_user(here: SignedIn, user_id: int) -> UserObject:
    """Return a user by ID."""
    await here.world.load_users([user_id])
    user = here.world.known_user(user_id)
    if user is None:
        raise Refused(UNKNOWN_USER)
    guild_id = user.imported_in
    if guild_id and guild_id not in await here.world.directory.guilds_of(here.who.user_id):
        raise Refused(UNKNOWN_USER)  # Strangers must not learn who was in the old community.
    return user_object(user)


@operation("GET", "/users/@me/guilds", oauth="guilds")
async def list_my_guilds(here: SignedIn, query: MyGuildsQuery) -> list[MyGuildObject]:
    """Return the caller's guilds, sorted by ID."""
    me = here.who.user_id
    world = here.world
    ids = await world.directory.guilds_of(me)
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
        # This may be a copy of a guild that another process owns. Nothing changes it here.
        snapshot = (await world.home(guild_id)).snapshot
        member = None if snapshot is None else snapshot.members.get(me)
        if snapshot is not None and member is not None:
            permissions = resolve(snapshot, member, None, world.wall_ms())
            guilds.append(my_guild_object(snapshot, me, permissions, query.with_counts))
    return guilds
