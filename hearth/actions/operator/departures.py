"""Disables and deletes accounts. `docs/accounts.md` lists what is deleted and what stays."""

from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.admin import UserNamed, find_user, operators_locked
from hearth.actions.operator.exports import forget_export
from hearth.actions.operator.operator_log import person_of, write_down
from hearth.actions.operator.purging import adopt_legacy_purges, begun_purges, purge_users
from hearth.actions.people.accounts import links_made_by
from hearth.actions.people.auth import prove
from hearth.actions.people.ended_sessions import ended
from hearth.actions.webhooks.webhooks import revoke_webhook
from hearth.core.commits import Noun
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_ACCOUNT_TYPE,
    OWNS_GUILDS,
    Refused,
)
from hearth.core.events.base import Event
from hearth.core.events.private import PrivateChannelUpdate
from hearth.core.events.social import RelationshipRemove
from hearth.core.models.accounts import (
    ACTIVE,
    DELETED,
    DISABLED,
    SUSPENDED,
    Account,
    PasswordGiven,
)
from hearth.core.models.authors import ERASED, NAMELESS
from hearth.core.models.erasure import Erasure
from hearth.core.models.users import Credential, User, deleted_username
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.paused import is_invite_paused, is_webhook_paused
from hearth.world.scopes import AsOperator, AsPerson, OfUser
from hearth.world.upkeep import redact
from hearth.world.world import World


class Suspension(Struct):
    """The new state of an account: SUSPENDED or ACTIVE. With `keep_one`, an operator stays."""

    disabled: int
    keep_one: bool = False


class UserDelete(UserNamed):
    """A user to delete; `purge` deletes their messages too."""

    purge: bool = False


# Operations of people


@operation("POST", "/users/@me/disable", commits=True)
async def disable_my_account(here: AsPerson, body: PasswordGiven) -> None:
    """Disable the caller's account and end its sessions. `undelete` at a log-in enables it."""
    await prove(here, body.password)
    await _disable(here.world, here.home, here.who.user_id, DISABLED)


@operation("POST", "/users/@me/delete", commits=True)
async def delete_my_account(here: AsPerson, body: PasswordGiven) -> None:
    """Delete the caller's account and bots. Their messages stay, without a name.

    Refused while the caller owns guilds: transfer or delete them first. The server's last active
    operator must make another person an operator first.
    """
    await prove(here, body.password)
    await _delete(here.world, here.home, here.who.user_id, keep_one=True)


# Operations of the operator


@operation(name="suspend_user")
async def suspend_user(here: AsOperator, body: UserNamed) -> None:
    """Suspend a person or bot: end their sessions and refuse log-ins."""
    await _ask(here, body, Suspension(SUSPENDED, keep_one=bool(person_of(here))))


@operation(name="restore_user")
async def restore_user(here: AsOperator, body: UserNamed) -> None:
    """Enable the account of a person or bot again."""
    await _ask(here, body, Suspension(ACTIVE))


async def _ask(here: AsOperator, body: UserNamed, wish: Suspension) -> None:
    user = await find_user(here.world, body.user)
    action = "restore_user" if wish.disabled == ACTIVE else "suspend_user"
    await write_down(here, action, user.id)
    await call(here.world, OPERATIONS["set_disabled"], SYSTEM, {"user_id": user.id}, wish)


@operation(name="set_disabled", commits=True)
async def set_disabled(here: OfUser, body: Suspension) -> None:
    """Suspend or restore a user, under the lock of the user's home."""
    world, user_id = here.world, int(here.params["user_id"])
    async with operators_locked(world, user_id, keep_one=body.keep_one):
        await _disable(world, here.home, user_id, body.disabled)


@operation(name="delete_user")
async def delete_user(here: AsOperator, body: UserDelete) -> None:
    """Delete the account of a person or bot, and with `purge` their messages.

    The messages of a deleted account can be deleted later.
    """
    world = here.world
    user = await find_user(world, body.user)
    await write_down(here, "delete_user", user.id)
    if not body.purge or not user.is_deleted:
        wish = {"user_id": user.id, "keep_one": int(bool(person_of(here)))}
        await call(world, OPERATIONS["erase_user"], SYSTEM, wish)
    if body.purge:
        await purge_users(world, [user.id])


@operation(name="erase_user", commits=True)
async def erase_user(here: OfUser) -> None:
    """Delete a user, under the lock of the user's home."""
    keep_one = bool(here.params.get("keep_one"))
    await _delete(
        here.world, here.home, int(here.params["user_id"]), keep_one=keep_one, by_operator=True
    )


# Steps of a deletion


async def _account(world: World, user_id: int) -> Account:
    return await world.directory.account(user_id) or Account(user_id=user_id)


async def _disable(world: World, home: Home, user_id: int, state: int) -> None:
    account = await _account(world, user_id)
    if account.disabled == DELETED:
        raise Refused(ACCOUNT_DISABLED)
    tokens = [] if state == ACTIVE else await world.directory.tokens_of(user_id)
    beside = [replace(account, disabled=state), *ended(world, tokens)]
    links = [] if state == ACTIVE else await links_made_by(world, user_id)
    await world.commit(home, [], [*tokens, *links], [], beside)
    if SUSPENDED in (account.disabled, state):
        # The bots' tokens stay stored, so that enabling the owner needs no new ones.
        for application in await world.directory.applications_of(user_id):
            paused = await world.directory.tokens_of(application.bot_id)
            if state == SUSPENDED:
                world.publish(home, delete=paused)
            else:
                world.publish(home, save=paused)


async def _revoke_paused(world: World, user_id: int, *, all_invites: bool) -> None:
    """Delete paused invites and webhooks, which would resume once the account is gone."""
    for invite in await world.directory.invites_by(user_id):
        snapshot = (await world.home(invite.guild_id)).snapshot
        if all_invites or (snapshot and await is_invite_paused(world, snapshot, invite)):
            with suppress(Refused):  # Its channel is deleted, so only the row is left.
                await call(world, OPERATIONS["invite_revoke"], SYSTEM, {"code": invite.code})
            await world.write([], [invite])
    for webhook in await world.directory.webhooks_by(user_id):
        snapshot = (await world.home(webhook.guild_id)).snapshot
        if snapshot and await is_webhook_paused(world, snapshot, webhook):
            await revoke_webhook(world, webhook)


async def _delete(
    world: World, home: Home, user_id: int, *, keep_one: bool = False, by_operator: bool = False
) -> None:
    """Delete an account in three steps: its access, its memberships, its data.

    After a crash, the next start continues. With `keep_one`, the last operator is refused.
    """
    await world.load_users([user_id])
    if world.user(user_id).is_deleted:
        raise Refused(INVALID_ACCOUNT_TYPE)
    bots = [each.bot_id for each in await world.directory.applications_of(user_id)]
    gone = [user_id, *bots]
    for each in gone:
        if await world.directory.guilds_owned_by(each):
            raise Refused(OWNS_GUILDS)
    marked = [replace(await _account(world, each), disabled=DELETED) for each in gone]
    void: list[Noun] = [Credential(user_id=user_id, password_hash="")]
    void += await links_made_by(world, user_id)
    tokens = [token for each in gone for token in await world.directory.tokens_of(each)]
    async with operators_locked(world, user_id, keep_one=keep_one):
        for each in gone:
            await _revoke_paused(world, each, all_invites=by_operator)
        await world.commit(home, [], [*void, *tokens], [], [*marked, *ended(world, tokens)])
    for each in bots:  # Under the bot's lock, so that no running change brings its data back.
        await call(world, OPERATIONS["forget_user"], SYSTEM, {"user_id": each})
    await _leave(world, user_id)
    await _forget(world, home, user_id)


async def finish_deletions(world: World) -> None:
    """Continue deletions and purges that a crash, a restore or an earlier version has left open."""
    directory = world.directory
    for user_id in await directory.departing():  # Bots come before their owners.
        with suppress(Refused):
            await call(world, OPERATIONS["forget_user"], SYSTEM, {"user_id": user_id})
    states = await directory.erasure_states()
    legacy = [id for id, state in states.items() if state < NAMELESS]
    await adopt_legacy_purges(world, legacy)
    for user_id in legacy:
        await redact(directory.redact_user(user_id, purge=False))
        await world.write([Erasure(user_id=user_id, state=NAMELESS)])
    if purged := await begun_purges(world, [id for id, state in states.items() if state < ERASED]):
        await purge_users(world, purged)


@operation(name="forget_user", commits=True)
async def forget_user(here: OfUser) -> None:
    """Finish the deletion of a user, under the lock of the user's home."""
    user_id = int(here.params["user_id"])
    await _leave(here.world, user_id)
    await _forget(here.world, here.home, user_id)


async def _leave(world: World, user_id: int) -> None:
    """Remove a user from all guilds and group DMs, close their DMs, and notify the others."""
    await world.load_users([user_id])
    who = Principal(kind="bot" if world.user(user_id).bot else "user", user_id=user_id)
    for guild_id in await world.directory.guilds_of(user_id):
        with suppress(Refused):  # Removed meanwhile.
            await call(world, OPERATIONS["leave_guild"], who, {"guild_id": guild_id})
    for each in await world.directory.integrations_of(user_id):
        at = {"guild_id": each.guild_id, "integration_id": each.application_id}
        with suppress(Refused):
            await call(world, OPERATIONS["delete_guild_integration"], SYSTEM, at)
    for each in await world.directory.private_channels(user_id):
        with suppress(Refused):
            await call(world, OPERATIONS["delete_channel"], who, {"channel_id": each.channel.id})


async def _forget(world: World, home: Home, user_id: int) -> None:
    """Delete a user's data, and keep a user without a name in its place.

    Friends are notified. DMs stay in the list of the other person, so the membership is kept.
    """
    await forget_export(world, user_id)
    await call(world, OPERATIONS["withdraw_claimed"], SYSTEM, {"user_id": user_id})
    await redact(world.directory.redact_user(user_id, purge=False))
    before = world.user(user_id)
    after = User(id=user_id, username=deleted_username(user_id), bot=before.bot)
    kept: list[Noun] = [
        Account(user_id=user_id, disabled=DELETED),
        Erasure(user_id=user_id, state=NAMELESS),
    ]
    kept += await world.directory.recipient_rows(user_id)  # The deletion of the user removes them.
    application = await world.directory.application_of(user_id) if before.bot else None
    gone: list[Noun] = [before] if application is None else [before, application]
    dms = await world.directory.dms_showing(user_id)
    tell: list[Event] = [PrivateChannelUpdate(dm, other_id, (user_id,)) for other_id, dm in dms]
    for mine in await world.directory.relationships(user_id):
        theirs = await world.directory.relationship(mine.other_id, user_id)
        gone.append(mine)
        if theirs is not None:
            gone.append(theirs)
            tell.append(RelationshipRemove(theirs.user_id, user_id, theirs.type, theirs.nickname))
    await world.commit(home, [after], gone, tell, kept)
