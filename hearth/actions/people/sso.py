"""Single sign-on by OpenID Connect: logging in, new accounts, and links to providers.

A visit to a provider has two calls. The first one returns an address and a ticket, which the
browser keeps. The second one needs this ticket, so nobody can finish a visit in another browser.
Each ticket works once.
"""

import hmac
import logging
import re
import secrets
from unicodedata import normalize

from msgspec import Struct, field

from hearth.actions.people import tickets
from hearth.actions.people.accounts import (
    be_patient,
    check_admission,
    new_user,
    welcome,
)
from hearth.actions.people.auth import Attempt, admit, attempt, prove
from hearth.actions.people.login_letters import tell_of_way_in
from hearth.actions.people.ways_in import identity_object, keep_a_way_in
from hearth.core import names
from hearth.core.errors import ROUTE_NOT_FOUND, Refused, invalid_form
from hearth.core.letters import one_line
from hearth.core.limits import Rate
from hearth.core.models.accounts import PasswordGiven, Registered
from hearth.core.models.sign_in import (
    Identity,
    IdentityObject,
    MySsoStart,
    NewcomerObject,
    ProofObject,
    SsoAnswer,
    SsoLogin,
    SsoLoginObject,
    SsoRegister,
    SsoStart,
    SsoStarted,
)
from hearth.core.models.users import Credential
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import Conflict
from hearth.core.ports.sign_in import Person, Provider, ProviderFailed, Visit
from hearth.world.gate import call
from hearth.world.scopes import AsPerson, OfUser, Open, Scope
from hearth.world.world import World

logger = logging.getLogger(__name__)

VISIT_S = 900
"""Time for the log-in at a provider, and afterwards for the choice of a username."""

LOGIN, NEWCOMER = "sso login", "sso newcomer"
"""The uses of tickets. Those of a session are `sso link` and `sso proof`."""


class Begun(Struct, kw_only=True):
    """The content of the ticket of a visit."""

    provider: str
    visit: Visit


class Vouched(Struct, kw_only=True):
    """The content of a newcomer's ticket. `nonce` tells it from others of the same person."""

    provider: str
    issuer: str
    subject: str
    nonce: str = field(default_factory=secrets.token_urlsafe)


def redirect_uri(origin: str, provider_id: str) -> str:
    """Return the page of the client to which a provider sends people back.

    Each provider has its own, so that none can pass off another's answer as its own.
    """
    return f"{origin}/login/sso/{provider_id}"


# Logging in


@operation("POST", "/auth/sso/start")
async def start_sso_login(here: Open, body: SsoStart) -> SsoStarted:
    """Begin a log-in at a provider."""
    return await _begin(here.world, body.provider, LOGIN)


@operation("POST", "/auth/sso/finish")
async def login_with_sso(here: Open, body: SsoLogin) -> SsoLoginObject:
    """Finish a log-in at a provider. People without a linked account get a newcomer's ticket."""
    world = here.world
    provider, person, tried = await _finish(here, LOGIN, body)
    identity = await world.directory.identity(provider.issuer, person.subject)
    if identity is not None:
        login = await admit(here, identity, tried, undelete=body.undelete)
        return SsoLoginObject(login=login)
    tried.succeed()
    vouched = Vouched(provider=body.provider, issuer=provider.issuer, subject=person.subject)
    newcomer = NewcomerObject(
        ticket=tickets.issue(world, NEWCOMER, vouched, VISIT_S),
        mode=provider.new_accounts or world.settings.registration,
        username=_suggestion(person),
        global_name=one_line(person.name, 32) or None,
    )
    return SsoLoginObject(newcomer=newcomer)


@operation("POST", "/auth/sso/register")
async def register_with_sso(here: Open, body: SsoRegister) -> Registered:
    """Create an account without a password for a newcomer, as far as the operator allows it."""
    world, invite = here.world, body.invite or None
    be_patient(here)
    vouched = tickets.redeem(world, NEWCOMER, body.ticket, Vouched)
    provider = _provider(world, vouched.provider)
    # Of two calls at once, only one can store the identity, and this mark with it.
    spent = await tickets.unspent(world, vouched.nonce, VISIT_S)
    if await world.directory.identity(vouched.issuer, vouched.subject) is not None:
        raise tickets.expired()
    await check_admission(world, provider.new_accounts or world.settings.registration, invite)
    user = await new_user(world, body.username, body.global_name)
    identity = Identity(
        id=world.make_id(), user_id=user.id, issuer=vouched.issuer, subject=vouched.subject
    )
    no_password = Credential(user_id=user.id, password_hash="")
    return await welcome(here, user, [no_password, identity, spent], invite)


def _suggestion(person: Person) -> str:
    """Return a valid username like the one at the provider, or ""."""
    wish = normalize("NFKD", names.normal(person.username.partition("@")[0] or person.name))
    name = re.sub(r"[^a-z0-9._]", "", re.sub(r"[\s.-]+", ".", wish))[:32]
    return "" if names.problem(name) else name


# A person's links


@operation("POST", "/users/@me/sso/start", rate=Rate(20, per=60))
async def start_my_sso(here: AsPerson, body: MySsoStart) -> SsoStarted:
    """Begin a visit to a provider: to link an account there, or to get a proof."""
    use = tickets.in_session(here, f"sso {body.purpose}")
    if body.purpose == "proof":
        return await _begin(here.world, body.provider, use, max_age_s=tickets.PROOF_S)
    await prove(here, body.password or None)
    return await _begin(here.world, body.provider, use)


@operation("POST", "/users/@me/proofs/sso")
async def prove_with_sso(here: AsPerson, body: SsoAnswer) -> ProofObject:
    """Return a proof that this session can send wherever the current password is needed."""
    provider, person, tried = await _finish(here, tickets.in_session(here, "sso proof"), body)
    identity = await here.world.directory.identity(provider.issuer, person.subject)
    if identity is None or identity.user_id != here.who.user_id:
        said = "This is not the linked account. Log in to the linked one at the provider."
        raise invalid_form((("provider",), "OTHER_IDENTITY", said))
    tried.succeed()
    return tickets.give_proof(here)


@operation("POST", "/users/@me/sso/identities")
async def link_identity(here: AsPerson, body: SsoAnswer) -> IdentityObject:
    """Link the account with which the caller has logged in at a provider."""
    world, me = here.world, here.who.user_id
    provider, person, tried = await _finish(here, tickets.in_session(here, "sso link"), body)
    tried.succeed()
    identity = Identity(
        id=world.make_id(), user_id=me, issuer=provider.issuer, subject=person.subject
    )
    link = NewLink(identity=identity, session=here.who.token)
    await call(world, OPERATIONS["save_identity"], SYSTEM, {"user_id": me}, link)
    await world.load_users([me])
    await tell_of_way_in(here, world.user(me))
    return identity_object(world, identity)


class NewLink(Struct, kw_only=True):
    """An identity on its way to the user's home, and the hash of the token that asked for it."""

    identity: Identity
    session: bytes


@operation(name="save_identity", commits=True)
async def save_identity(here: OfUser, body: NewLink) -> None:
    """Store a link, unless its session ended while the provider was asked."""
    world = here.world
    if await world.directory.token(body.session) is None:
        raise tickets.expired()
    try:
        await world.write([body.identity])
    except Conflict:
        said = "One of the two accounts is linked already. Unlink it first."
        raise invalid_form((("provider",), "IDENTITY_LINKED", said)) from None


@operation("DELETE", "/users/@me/sso/identities/{identity_id}", commits=True)
async def unlink_identity(here: AsPerson, identity_id: int, body: PasswordGiven) -> None:
    """Remove the link to an account at a provider, unless it is the caller's last way to log in."""
    world, me = here.world, here.who.user_id
    gone = [each for each in await world.directory.identities(me) if each.id == identity_id]
    if not gone:
        raise Refused(ROUTE_NOT_FOUND)
    await prove(here, body.password)
    await keep_a_way_in(world, me, identity_id)
    await world.write([], gone)


# Visits


async def _begin(
    world: World, provider_id: str, use: str, max_age_s: int | None = None
) -> SsoStarted:
    provider = _provider(world, provider_id)
    visit = Visit(
        redirect_uri=redirect_uri(world.settings.origin, provider_id),
        state=secrets.token_urlsafe(32),
        nonce=secrets.token_urlsafe(32),
        verifier=secrets.token_urlsafe(48),
        began_s=int(world.clock.wall()),
        max_age_s=max_age_s,
    )
    try:
        url = await provider.login_url(visit)
    except ProviderFailed as error:
        raise _failed(provider_id, error) from None
    ticket = tickets.issue(world, use, Begun(provider=provider_id, visit=visit), VISIT_S)
    return SsoStarted(url=url, redirect_uri=visit.redirect_uri, ticket=ticket)


async def _finish(here: Scope, use: str, body: SsoAnswer) -> tuple[Provider, Person, Attempt]:
    """Return the person who came back from a visit, and the attempt that counts it."""
    begun = tickets.redeem(here.world, use, body.ticket, Begun)
    provider = _provider(here.world, begun.provider)
    tried = await attempt(here, f"sso {begun.visit.state}", None)
    if (
        body.provider != begun.provider
        or not hmac.compare_digest(body.state.encode(), begun.visit.state.encode())
        or (body.iss and body.iss.rstrip("/") != provider.issuer)
    ):
        raise tickets.expired()
    await tickets.unspent(here.world, begun.visit.state, VISIT_S)
    try:
        person = await provider.person(begun.visit, body.code)
    except ProviderFailed as error:
        raise _failed(begun.provider, error) from None
    # Only now, so that strangers cannot fill the table.
    await tickets.spend(here.world, begun.visit.state, VISIT_S)
    return provider, person, tried


def _provider(world: World, provider_id: str) -> Provider:
    provider = world.providers.get(provider_id)
    if provider is None:
        said = "This server has no such provider."
        raise invalid_form((("provider",), "UNKNOWN_PROVIDER", said))
    return provider


def _failed(provider_id: str, error: ProviderFailed) -> Refused:
    """Log why a provider failed, and return a refusal. Only the operator learns the reason."""
    logger.warning("single sign-on failed provider=%s reason=%s", provider_id, error)
    said = "The provider did not confirm the log-in. Try again, or tell the operator."
    return invalid_form((("provider",), "PROVIDER_FAILED", said))
