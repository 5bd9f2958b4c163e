"""The ways in which a person can log in: password, passkeys and providers. One always stays."""

from msgspec import UNSET

from hearth.actions.people.passkey_rules import site_of
from hearth.core.errors import invalid_form
from hearth.core.ids import created_ms
from hearth.core.models.sign_in import (
    Identity,
    IdentityObject,
    OperatorResetObject,
    WaysInObject,
    passkey_object,
)
from hearth.core.operations import operation
from hearth.core.wire import timestamp
from hearth.world.scopes import AsPerson
from hearth.world.world import World

MOST_RESETS = 20
"""Maximum password links from operators that a person is shown, the newest first."""


@operation("GET", "/users/@me/ways-in")
async def get_ways_in(here: AsPerson) -> WaysInObject:
    """Return whether the caller has a password, their passkeys, and their linked accounts."""
    return await ways_in(here.world, here.who.user_id)


async def ways_in(world: World, user_id: int) -> WaysInObject:
    """Return the ways in which a person can log in, and those that no longer work."""
    directory, domain = world.directory, passkey_domain(world)
    credential = await directory.credential(user_id)
    resets = await directory.console_resets(user_id, MOST_RESETS)
    await world.load_users({each.person_id for each in resets})
    shown = [
        OperatorResetObject(world.user(e.person_id).username, timestamp(e.at_ms)) for e in resets
    ]
    return WaysInObject(
        password=credential is not None and credential.password_hash != "",
        passkeys=[passkey_object(each, domain) for each in await directory.passkeys(user_id)],
        identities=[identity_object(world, each) for each in await directory.identities(user_id)],
        operator_resets=shown or UNSET,
    )


async def keep_a_way_in(world: World, user_id: int, without: int) -> None:
    """Refuse to remove a passkey or identity, by its ID, unless another way works.

    The caller must hold the lock of the user's home.
    """
    ways = await ways_in(world, user_id)
    working = {each.id for each in ways.passkeys if each.usable}
    working |= {each.id for each in ways.identities if each.provider is not None}
    if not ways.password and not working - {str(without)}:
        said = "This is the last way to log in. Set a password or add a passkey first."
        raise invalid_form((("id",), "LAST_WAY_IN", said))


def passkey_domain(world: World) -> str | None:
    """Return the domain of this server's passkeys, or None if it can have none."""
    site = site_of(world.settings.origin)
    return None if site is None else site.domain


def identity_object(world: World, identity: Identity) -> IdentityObject:
    """Return a linked account as its owner sees it."""
    ids = [id for id, each in world.providers.items() if each.issuer == identity.issuer]
    return IdentityObject(
        id=str(identity.id),
        provider=ids[0] if ids else None,
        issuer=identity.issuer,
        subject=identity.subject,
        created_at=timestamp(created_ms(identity.id)),
    )
