"""Registration, one-time links and password resets."""

import hashlib
import secrets
from collections.abc import Sequence
from functools import partial

import msgspec
from msgspec.structs import replace

from hearth.actions.guilds.invites import check_new_account
from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.people.auth import (
    attempt,
    give_token,
    hash_password,
    make_credential,
    reenable,
    require_enabled,
    said,
    spend_code,
)
from hearth.actions.people.emails import confirmed_address, mail_off
from hearth.actions.people.ended_sessions import ended
from hearth.actions.people.letters import address_hash, may_post, post_about
from hearth.actions.people.login_letters import tell_of_password, watch_login
from hearth.actions.people.passkey_rules import site_of
from hearth.core import names
from hearth.core.commits import Noun
from hearth.core.errors import (
    INVALID_LINK,
    REGISTRATION_CLOSED,
    Refused,
    invalid_form,
    rate_limited,
)
from hearth.core.languages.choose import locale_in
from hearth.core.limits import Rate
from hearth.core.models.accounts import (
    ACTIVE,
    DISABLED,
    Account,
    ClaimLinkChecked,
    ClaimLinkQuestion,
    CodeGiven,
    Forgot,
    NewPassword,
    OneTimeLink,
    ProviderObject,
    Register,
    Registered,
    Registration,
    Reset,
    ResetObject,
    password_problem,
)
from hearth.core.models.operators import NOBODY, OperatorEntry
from hearth.core.models.settings import LEGACY, Setting, UserSettingsPatch
from hearth.core.models.users import Credential, User
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.core.ports.failures import Conflict
from hearth.core.wire import Problem
from hearth.world.gate import call
from hearth.world.languages import spoken, texts_for
from hearth.world.scopes import OfUser, Open
from hearth.world.world import World

LINK_S = 24 * 3600
"""Time for which a claim or reset link is valid."""

FORGOT = "forgot"
"""The kind of reset links that are sent by mail. They also need the second factor."""

MAKER = "maker"
"""The kind of the rows that name the operator who made a reset link. Nobody can open them."""

FORGOT_S = 3600
"""Time for which a reset link in a mail is valid."""

MOST_ACCOUNTS = 3
"""Maximum accounts with one address that get a reset link."""

MAX_TYPED_NAME = 64
"""Characters of a typed name that are read. A valid name has at most 32."""

FREE_ACCOUNTS = 5
"""Accounts that one address can create without a wait."""


# One-time links


async def make_link(
    world: World, kind: str, user_id: int | None = None, *, seconds: int = LINK_S, maker_id: int = 0
) -> str:
    """Create a link and return its URL. Older links of the same kind and user become invalid.

    A claim link replaces all earlier ones. Its user is the operator who made it in the console.
    For a reset link, that operator is `maker_id`.
    """
    code = secrets.token_urlsafe(24)
    now = world.wall_ms()
    link = OneTimeLink(
        hash=_hash(code), kind=kind, user_id=user_id, expires_at_ms=now + seconds * 1000
    )
    known = await world.directory.links(kind)
    void = [
        each
        for each in known
        if kind == "claim" or each.user_id == user_id or each.expires_at_ms <= now
    ]
    save = [link]
    if maker_id:
        save.append(replace(link, hash=_maker_hash(link), kind=MAKER, user_id=maker_id))
        void += [each for each in await world.directory.links(MAKER) if each.expires_at_ms <= now]
    await world.write(save, void)
    page = "reset" if kind == FORGOT else kind
    return f"{world.settings.origin}/#{page}={code}"


async def find_link(world: World, code: str, *kinds: str) -> OneTimeLink:
    """Return the link with `code`; raise 50020 if it is invalid or of another kind."""
    link = await world.directory.link(_hash(code))
    if link is None or link.kind not in kinds or link.expires_at_ms <= world.wall_ms():
        raise Refused(INVALID_LINK)
    return link


async def mailed_resets(world: World, user_id: int) -> list[OneTimeLink]:
    """Return the reset links that were mailed to a person. A new address or password voids them."""
    return [each for each in await world.directory.links(FORGOT) if each.user_id == user_id]


async def password_links_of(world: World, user_id: int) -> list[OneTimeLink]:
    """Return all links that set a person's password. A new password voids them."""
    given = [each for each in await world.directory.links("reset") if each.user_id == user_id]
    return given + await mailed_resets(world, user_id)


async def links_made_by(world: World, user_id: int) -> list[OneTimeLink]:
    """Return the claim and reset links that a person made in the console, with their MAKER rows.

    A thief can have made them, so each step that ends the person's other sessions voids them.
    """
    links = world.directory.links
    made = [each for each in await links("claim") + await links(MAKER) if each.user_id == user_id]
    hashes = {each.hash for each in made}
    return made + [each for each in await links("reset") if _maker_hash(each) in hashes]


def _maker_hash(link: OneTimeLink) -> bytes:
    return hashlib.sha256(MAKER.encode() + link.hash).digest()


def _hash(code: str) -> bytes:
    return hashlib.sha256(code.encode()).digest()


# Registration


@operation("GET", "/auth/registration")
async def get_registration(here: Open) -> Registration:
    """Return who may create an account and how people log in, so that clients offer only that."""
    world = here.world
    site = site_of(world.settings.origin)
    return Registration(
        mode=world.settings.registration,
        mail=world.mail.on,
        passkey_origin=None if site is None else site.origin,
        providers=[
            ProviderObject(
                id=id, name=each.name, mode=each.new_accounts or world.settings.registration
            )
            for id, each in world.providers.items()
        ],
    )


@operation("POST", "/auth/register")
async def register(here: Open, body: Register) -> Registered:
    """Create an account with an invite or claim link, or without one if registration is open."""
    world = here.world
    code = body.invite or None
    be_patient(here)
    link = await _claim_link(world, body.claim) if body.claim else None
    await check_admission(world, "open" if link else world.settings.registration, code)
    user = await new_user(world, body.username, body.global_name, password_problem(body.password))
    nouns: list[Noun] = [await make_credential(user.id, body.password)]
    if link is not None:
        nouns.append(Account(user_id=user.id, operator=True, claim=link.hash))
        nouns.append(_claim_entry(world, user.id, link.user_id))
    return await welcome(here, user, nouns, code, [] if link is None else [link])


@operation("POST", "/auth/claim/check", rate=Rate(20, per=60))
async def check_claim_link(here: Open, body: ClaimLinkQuestion) -> ClaimLinkChecked:
    """Return whether the link for a new operator still works. The link is not used up."""
    try:
        await _claim_link(here.world, body.claim)
    except Refused as refusal:
        if refusal.error is not INVALID_LINK:
            raise
        return ClaimLinkChecked(valid=False)
    return ClaimLinkChecked(valid=True)


def _claim_entry(world: World, user_id: int, maker_id: int | None) -> OperatorEntry:
    """Return the entry of the operator log for a used claim link."""
    maker = "the server or a command" if maker_id is None else f"<@{maker_id}>"
    return OperatorEntry(
        id=world.make_id(),
        at_ms=world.wall_ms(),
        uid=NOBODY,
        action="use_claim_link",
        target_id=user_id,
        person_id=maker_id or 0,
        summary=f"Make <@{user_id}> an operator, with a link from {maker}",
    )


async def _claim_link(world: World, code: str) -> OneTimeLink:
    """Return a claim link. One from the console works only while its maker is an operator."""
    link = await find_link(world, code, "claim")
    if link.user_id is not None:
        maker = await world.directory.account(link.user_id)
        if maker is None or not maker.operator or maker.disabled != ACTIVE:
            raise Refused(INVALID_LINK)
    return link


async def check_admission(world: World, mode: str, invite: str | None) -> None:
    """Refuse a new account that the mode of registration forbids, or whose invite is invalid."""
    if mode == "closed" or (mode == "invite" and invite is None):
        raise Refused(REGISTRATION_CLOSED)
    if invite is not None:
        await check_new_account(world, invite, needed=mode == "invite")


async def new_user(
    world: World, username: str, global_name: object, other: Problem | None = None
) -> User:
    """Return a user who is not saved yet. Refuse an invalid name, and an `other` problem too."""
    name = names.normal(username[:MAX_TYPED_NAME])
    wrong = names.problem(name) or await _taken(world, name)
    problems = [each for each in (wrong, other) if each is not None]
    if problems:
        raise invalid_form(*problems)
    return User(
        id=world.make_id(),
        username=name,
        global_name=_shown(global_name),
        skeleton=names.skeleton(name),
    )


async def welcome(
    here: Open,
    user: User,
    beside: Sequence[Noun],
    invite: str | None,
    used: Sequence[OneTimeLink] = (),
) -> Registered:
    """Save a new account, accept its invite, and return its first token."""
    world = here.world
    nouns: list[Noun] = [user, *beside]
    if locale := locale_in(spoken(here)):
        data = msgspec.json.encode(UserSettingsPatch(locale=locale))
        nouns.append(Setting(user_id=user.id, kind=LEGACY, data=data))
    await save_account(world, nouns, used)
    if invite is not None:
        # A ticket of single sign-on is spent by storing a link, and other links by deleting them.
        spent = [each for each in beside if isinstance(each, OneTimeLink)]
        here.rollback.append(partial(world.write, used, [user, *spent]))
        who = Principal(kind="user", user_id=user.id)
        await call(world, OPERATIONS["accept_invite"], who, {"code": invite})
        here.rollback.clear()
    watch_login(here, user)
    return Registered(token=await give_token(world, user, here))


def be_patient(here: Open, what: str = "register") -> None:
    """Refuse an address that creates too many accounts, or tries too many links or names."""
    world, address = here.world, said(here, "address")
    if not address:
        return
    key, now = (what, address), world.clock.now()
    wait = world.counters.failures.wait(key, now)
    if wait > 0:
        raise rate_limited(round(wait, 3))
    world.counters.failures.attempt(key, max(1, int(FREE_ACCOUNTS * world.settings.scale)), now)


async def check_free(world: World, name: str, but: int = 0) -> None:
    """Refuse a name that another user than `but` has, or that looks like such a name."""
    if await _taken(world, name, but) is not None:
        raise taken()


async def _taken(world: World, name: str, but: int = 0) -> Problem | None:
    directory = world.directory
    for found in (
        await directory.user_named(name),
        await directory.user_alike(names.skeleton(name)),
    ):
        if found is not None and found.id != but:
            return _TAKEN
    return None


async def save_account(world: World, nouns: list[Noun], delete: Sequence[OneTimeLink] = ()) -> None:
    """Save a new account. If two requests use one name or link, one of them is refused."""
    user = nouns[0]
    assert isinstance(user, User)
    try:
        await world.save(nouns, delete=delete)
    except Conflict as error:
        if delete and await world.directory.user_named(user.username) is None:
            raise Refused(INVALID_LINK) from error
        raise taken() from error


_TAKEN: Problem = (("username",), "USERNAME_ALREADY_TAKEN", "Username is unavailable.")


def taken() -> Refused:
    """Return the refusal of a name that another user has."""
    return invalid_form(_TAKEN)


def _shown(text: object) -> str | None:
    """Return a display name without spaces around it, or None if it is empty."""
    return text.strip() or None if isinstance(text, str) else None


# Passwords


@operation("POST", "/auth/forgot")
async def forgot_password(here: Open, body: Forgot) -> None:
    """Send a reset link to the confirmed e-mail address of an account.

    `login` is a username or an e-mail address. The answer and its delay are the same for unknown
    ones. On a server without e-mail, the operator can create a reset link.
    """
    if not here.world.mail.on:
        raise mail_off("login")
    be_patient(here, "forgot")
    here.world.tasks.start(
        _send_resets(here.world, body.login.strip(), spoken(here)), name="forgot-mail"
    )


async def _send_resets(world: World, login: str, language: str) -> None:
    """Send a reset link to each account with this name or address.

    `language` is the Accept-Language header of the request.
    """
    directory = world.directory
    if "@" in login:
        rows = await directory.mail_addresses(address_hash(world, login))
        users = await directory.users([each.user_id for each in rows[:MOST_ACCOUNTS]])
    else:
        user = await directory.user_named(names.normal(login[:MAX_TYPED_NAME]))
        users = [] if user is None else [user]
    for user in users:
        account = await directory.account(user.id)
        to = await confirmed_address(world, user.id)
        locked = account is not None and account.disabled not in (ACTIVE, DISABLED)
        if to is None or locked or not may_post(world, user.id, f"reset {user.id}", to):
            continue
        link = await make_link(world, FORGOT, user.id, seconds=FORGOT_S)
        texts = await texts_for(world, user.id, language)
        await post_about(world, user, to, texts, texts.reset, link, hours=FORGOT_S // 3600)


@operation("POST", "/auth/reset")
async def reset_password(here: Open, body: Reset) -> ResetObject:
    """Set a new password with a reset link, and revoke all tokens of the account.

    A link from a mail also needs a code if the account has a second factor. Without the code, the
    reply asks for it.
    """
    world = here.world
    be_patient(here)
    link = await find_link(world, body.token, "reset", FORGOT)
    user_id = link.user_id or 0
    (user,) = await world.directory.users([user_id]) or (None,)
    if user is None:
        raise Refused(INVALID_LINK)
    await require_enabled(world, user_id, undelete=True)
    given = None
    if link.kind == FORGOT and await world.directory.second_factor(user_id) is not None:
        if not body.code:
            return ResetObject(
                user_id=str(user_id),
                mfa=True,
                totp=True,
                backup=True,
                sms=False,
                webauthn=None,
                ticket=body.token,
            )
        given = CodeGiven(body.code)
    wish = NewPassword(link=link.hash, password_hash=await hash_password(body.password), code=given)
    tried = None if given is None else await attempt(here, f"mfa {user_id}", user_id)
    await call(world, OPERATIONS["set_password"], SYSTEM, {"user_id": user.id}, wish)
    if tried is not None:
        tried.succeed()
    world.counters.failures.succeed(("name", user.username, None))
    await tell_of_password(here, user)
    await reenable(world, user_id)
    return ResetObject(token=await give_token(world, user, here))


@operation(name="set_password", commits=True)
async def set_password(here: OfUser, body: NewPassword) -> None:
    """Use a reset link and store the new password. The home's lock lets one request win."""
    world, user_id = here.world, int(here.params["user_id"])
    link = await world.directory.link(body.link)
    if link is None or link.user_id != user_id:
        raise Refused(INVALID_LINK)
    if body.code is not None:
        await spend_code(world, user_id, body.code)
    tokens = await world.directory.tokens_of(user_id)
    credential = Credential(user_id=user_id, password_hash=body.password_hash)
    beside = [credential, *ended(world, tokens)]
    granted = await world.directory.authorizations(user_id)
    links = await password_links_of(world, user_id) + await links_made_by(world, user_id)
    held, tell = await hold_scheduled(world, user_id, {})
    await world.commit(here.home, [], [*links, *tokens, *granted], tell, [*beside, *held])
