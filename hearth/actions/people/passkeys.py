"""Passkeys: logging in with one, and managing them (discord-userdoccers)."""

import asyncio
import hashlib
import secrets
from collections.abc import Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.people import passkey_rules as rules
from hearth.actions.people import tickets
from hearth.actions.people.auth import Attempt, admit, attempt, prove
from hearth.actions.people.login_letters import tell_of_way_in
from hearth.actions.people.passkey_rules import CHALLENGE_S, InvalidAnswer, Site
from hearth.actions.people.ways_in import keep_a_way_in, passkey_domain
from hearth.core.errors import ROUTE_NOT_FOUND, Refused, invalid_form
from hearth.core.limits import Rate
from hearth.core.models.accounts import PasswordGiven
from hearth.core.models.sign_in import (
    WEBAUTHN,
    ChallengeObject,
    Passkey,
    PasskeyAnswer,
    PasskeyCreate,
    PasskeyCreated,
    PasskeyLogin,
    PasskeyObject,
    PasskeyPatch,
    PasskeyUse,
    ProofObject,
    UsedChallenge,
    passkey_object,
)
from hearth.core.models.users import LoginObject
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import Conflict
from hearth.world.gate import call
from hearth.world.scopes import AsPerson, OfUser, Open, Scope
from hearth.world.world import World

MOST_PASSKEYS = 20
"""Maximum passkeys per person."""

CHALLENGE_BYTES = 32

LOGIN, NEW, PROOF = "passkey login", "passkey new", "passkey proof"
"""The uses of tickets."""

MINE = "/users/@me/mfa/webauthn/credentials"


# Logging in


@operation("POST", "/auth/passwordless/start")
async def start_passkey_login(here: Open) -> ChallengeObject:
    """Return a challenge that any passkey of this server can answer."""
    return _challenge(here.world, LOGIN)


@operation("POST", "/auth/conditional/start")
async def start_passkey_autofill(here: Open) -> ChallengeObject:
    """Return the same kind of challenge, for clients that offer passkeys in the name field."""
    return _challenge(here.world, LOGIN)


@operation("POST", "/auth/conditional/finish")
async def login_with_passkey(here: Open, body: PasskeyLogin) -> LoginObject:
    """Log in with a passkey. The reply has a token, or a ticket for a second factor."""
    passkey, tried = await _answered(here, LOGIN, body)
    return await admit(here, passkey, tried, undelete=body.undelete)


@operation("POST", "/users/@me/proofs/passkey/start")
async def start_passkey_proof(here: AsPerson) -> ChallengeObject:
    """Return a challenge for the caller's passkeys, to get a proof in place of the password."""
    mine = await here.world.directory.passkeys(here.who.user_id)
    return _challenge(here.world, tickets.in_session(here, PROOF), mine)


@operation("POST", "/users/@me/proofs/passkey")
async def prove_with_passkey(here: AsPerson, body: PasskeyAnswer) -> ProofObject:
    """Return a proof that this session can send wherever the current password is needed."""
    _, tried = await _answered(here, tickets.in_session(here, PROOF), body, only=here.who.user_id)
    tried.succeed()
    return tickets.give_proof(here)


def _challenge(world: World, use: str, allowed: Sequence[Passkey] = ()) -> ChallengeObject:
    challenge = secrets.token_bytes(CHALLENGE_BYTES)
    return ChallengeObject(
        ticket=tickets.issue(world, use, challenge, CHALLENGE_S),
        challenge=rules.request_options(_site(world), challenge, allowed),
    )


async def _answered(
    here: Scope, use: str, body: PasskeyAnswer, only: int | None = None
) -> tuple[Passkey, Attempt]:
    """Return the passkey that has answered, and the attempt that counts it."""
    world = here.world
    challenge = tickets.redeem(world, use, body.ticket, bytes)
    try:
        credential_id = rules.credential_id_in(body.credential)
    except InvalidAnswer:
        raise _invalid() from None
    passkey = await world.directory.passkey(credential_id)
    name = f"passkey {hashlib.sha256(credential_id).hexdigest()[:32]}"
    tried = await attempt(here, name, None if passkey is None else passkey.user_id)
    if passkey is None or only not in (None, passkey.user_id):
        raise _unknown()
    used = PasskeyUse(credential_id=credential_id, challenge=challenge, answer=body.credential)
    await call(world, OPERATIONS["use_passkey"], SYSTEM, {"user_id": passkey.user_id}, used)
    return passkey, tried


@operation(name="use_passkey", commits=True)
async def use_passkey(here: OfUser, body: PasskeyUse) -> None:
    """Check the answer of a passkey. The home's lock makes each challenge work only once."""
    world, user_id = here.world, int(here.params["user_id"])
    passkey = await world.directory.passkey(body.credential_id)
    if passkey is None or passkey.user_id != user_id:
        raise _unknown()
    known = await world.directory.used_challenges(user_id)
    if any(each.challenge == body.challenge for each in known):
        raise tickets.expired()
    site = _site(world)
    try:
        count = await asyncio.to_thread(rules.check_use, site, body.challenge, body.answer, passkey)
    except InvalidAnswer:
        raise _invalid() from None
    used = replace(passkey, sign_count=count, used_at_ms=world.wall_ms())
    await _save(world, used, body.challenge, known)


# A person's passkeys


@operation("GET", MINE)
async def list_passkeys(here: AsPerson) -> list[PasskeyObject]:
    """Return the caller's passkeys, the oldest first."""
    mine = await here.world.directory.passkeys(here.who.user_id)
    return [passkey_object(each, passkey_domain(here.world)) for each in mine]


@operation("POST", MINE, commits=True, rate=Rate(20, per=60))
async def create_passkey(here: AsPerson, body: PasskeyCreate) -> PasskeyCreated:
    """Add a passkey in two calls. The first one has the password, and returns a challenge.

    The second one has the ticket of the challenge, the browser's answer and a name.
    """
    world, me = here.world, here.who.user_id
    site, use = _site(world), tickets.in_session(here, NEW)
    await world.load_users([me])
    mine = await world.directory.passkeys(me)
    if len(mine) >= MOST_PASSKEYS:
        said = f"An account can have {MOST_PASSKEYS} passkeys. Delete one first."
        raise invalid_form((("credential",), "TOO_MANY_PASSKEYS", said))
    if body.ticket is UNSET:
        await prove(here, body.password or None)
        challenge = secrets.token_bytes(CHALLENGE_BYTES)
        options = rules.creation_options(site, world.settings.name, challenge, world.user(me), mine)
        ticket = tickets.issue(world, use, challenge, CHALLENGE_S)
        return PasskeyCreated(ticket=ticket, challenge=options)
    challenge = tickets.redeem(world, use, body.ticket, bytes)
    await tickets.check_session(here)
    name = body.name
    if name is UNSET:
        raise invalid_form((("name",), "BASE_TYPE_REQUIRED", "This field is required"))
    known = await world.directory.used_challenges(me)
    if any(each.challenge == challenge for each in known):
        raise tickets.expired()
    try:
        key = await asyncio.to_thread(rules.check_creation, site, challenge, body.credential or "")
    except InvalidAnswer:
        raise _invalid() from None
    passkey = Passkey(
        id=world.make_id(), user_id=me, domain=site.domain, name=name, **key._asdict()
    )
    try:
        await _save(world, passkey, challenge, known)
    except Conflict:
        said = "This passkey is registered already."
        raise invalid_form((("credential",), "PASSKEY_EXISTS", said)) from None
    await tell_of_way_in(here, world.user(me))
    return PasskeyCreated(id=str(passkey.id), type=WEBAUTHN, name=name)


@operation("PATCH", MINE + "/{passkey_id}", commits=True)
async def update_passkey(here: AsPerson, passkey_id: int, body: PasskeyPatch) -> PasskeyObject:
    """Rename one of the caller's passkeys."""
    passkey = replace(await _mine(here, passkey_id), name=body.name)
    await here.world.write([passkey])
    return passkey_object(passkey, passkey_domain(here.world))


@operation("DELETE", MINE + "/{passkey_id}", commits=True)
async def delete_passkey(here: AsPerson, passkey_id: int, body: PasswordGiven) -> None:
    """Delete one of the caller's passkeys, unless it is their last way to log in."""
    passkey = await _mine(here, passkey_id)
    await prove(here, body.password)
    await keep_a_way_in(here.world, here.who.user_id, passkey_id)
    await here.world.write([], [passkey])


async def _mine(here: AsPerson, passkey_id: int) -> Passkey:
    for each in await here.world.directory.passkeys(here.who.user_id):
        if each.id == passkey_id:
            return each
    raise Refused(ROUTE_NOT_FOUND)


async def _save(
    world: World, passkey: Passkey, challenge: bytes, known: Sequence[UsedChallenge]
) -> None:
    """Store a passkey with the challenge that it has answered, and delete expired challenges."""
    now = world.wall_ms()
    until = now + 2 * CHALLENGE_S * 1000  # The row outlives the ticket, because clocks differ.
    used = UsedChallenge(user_id=passkey.user_id, challenge=challenge, expires_at_ms=until)
    await world.write([passkey, used], [each for each in known if each.expires_at_ms < now])


def _site(world: World) -> Site:
    site = rules.site_of(world.settings.origin)
    if site is None:
        said = "Passkeys need a domain and HTTPS. Ask the operator to set public_url in [http]."
        raise invalid_form((("credential",), "NO_PASSKEYS_HERE", said))
    return site


def _invalid() -> Refused:
    said = "The answer of the passkey is invalid. Begin again."
    return invalid_form((("credential",), "INVALID_PASSKEY", said))


def _unknown() -> Refused:
    said = "This passkey was deleted, or belongs to another account. Choose another way."
    return invalid_form((("credential",), "UNKNOWN_PASSKEY", said))
