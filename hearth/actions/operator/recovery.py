"""Recovery by the operator: removes ways to log in that are lost or in the wrong hands."""

from msgspec import Struct

from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.operator.admin import LinkMade, UserNamed, find_user, tell_of_reset
from hearth.actions.operator.operator_log import person_of, write_down
from hearth.actions.people.accounts import links_made_by, mailed_resets, make_link
from hearth.actions.people.ended_sessions import ended
from hearth.core.commits import Noun
from hearth.core.errors import INVALID_ACCOUNT_TYPE, Refused, invalid_form
from hearth.core.models.users import Credential
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.world.gate import call
from hearth.world.scopes import AsOperator, OfUser


class Removal(Struct):
    """The things to remove from an account."""

    passkeys: bool = False
    identities: bool = False
    second_factor: bool = False
    password: bool = False
    """The password, and the e-mail address with which somebody could set another."""


class Recovery(UserNamed):
    """A person, and the things to remove from their account."""

    remove: Removal


@operation(name="recover_user")
async def recover_user(here: AsOperator, body: Recovery) -> LinkMade:
    """Remove a person's ways to log in or their second factor, and end their sessions.

    Return a link that sets a new password, so that the person keeps a way to log in.
    """
    world = here.world
    user = await find_user(world, body.user)
    if user.bot:
        raise Refused(INVALID_ACCOUNT_TYPE)
    if user.id == person_of(here):  # The session would end before the console shows the link.
        raise invalid_form((("user",), "OWN_ACCOUNT", "Change your own account in your settings."))
    await write_down(here, "recover_user", user.id)
    await tell_of_reset(here, user)  # Before the address is removed.
    await call(world, OPERATIONS["remove_ways_in"], SYSTEM, {"user_id": user.id}, body.remove)
    return LinkMade(await make_link(world, "reset", user.id, maker_id=person_of(here)))


@operation(name="remove_ways_in", commits=True)
async def remove_ways_in(here: OfUser, body: Removal) -> None:
    """Remove things from an account and end its sessions, under the lock of the user's home."""
    world, user_id = here.world, int(here.params["user_id"])
    directory = world.directory
    tokens = await directory.tokens_of(user_id)
    gone: list[Noun] = [*tokens, *await directory.authorizations(user_id)]
    gone += await links_made_by(world, user_id)
    if body.passkeys:
        gone += await directory.passkeys(user_id)
    if body.identities:
        gone += await directory.identities(user_id)
    if body.second_factor and (factor := await directory.second_factor(user_id)) is not None:
        gone += [factor, *await directory.recovery_codes(user_id)]
    beside: list[Noun] = [*ended(world, tokens)]
    if body.password and await directory.credential(user_id) is not None:
        beside.append(Credential(user_id=user_id, password_hash=""))
        gone += await mailed_resets(world, user_id)
        if (address := await directory.mail_address(user_id)) is not None:
            gone.append(address)
    held, tell = await hold_scheduled(world, user_id, {})
    await world.commit(here.home, [], gone, tell, [*beside, *held])
