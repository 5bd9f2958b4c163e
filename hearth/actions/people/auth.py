"""Login and logout with a name and a password, and the tokens of sessions."""

import asyncio
import base64
import hashlib
import secrets
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TypeVar
from unicodedata import normalize

from argon2 import PasswordHasher
from argon2.exceptions import InvalidHashError, VerificationError
from msgspec.structs import replace

from hearth.actions.people.emails import user_at
from hearth.actions.people.login_letters import watch_login
from hearth.actions.people.tickets import check_session, is_proof
from hearth.core.account_errors import INVALID_MFA_CODE, INVALID_MFA_TICKET
from hearth.core.clients import client_of
from hearth.core.counts import Key
from hearth.core.errors import ACCOUNT_DISABLED, Refused, invalid_form, invalid_login, rate_limited
from hearth.core.models.accounts import (
    ACTIVE,
    DISABLED,
    CodeGiven,
    HashRenewal,
    MfaLogin,
    MfaLoginObject,
    NewLogin,
    RecoveryCode,
    normal_password,
)
from hearth.core.models.sign_in import Identity, Passkey
from hearth.core.models.users import Credential, Login, LoginObject, LoginSettings, Token, User
from hearth.core.names import normal
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.seal import keyed, opened, ticket, unseal
from hearth.core.totp import step_of
from hearth.world.gate import call
from hearth.world.languages import known_locale
from hearth.world.scopes import AsPerson, OfUser, Open, Scope
from hearth.world.world import World

_hasher = PasswordHasher()
"""argon2id with the library's default parameters (RFC 9106, low-memory profile)."""

_threads = ThreadPoolExecutor(max_workers=2, thread_name_prefix="argon2")
"""Hashing takes tens of milliseconds and 64 MiB, so it runs outside the event loop."""


def _random(count: int) -> str:
    """Return random bytes in the form of PHC strings."""
    return base64.b64encode(secrets.token_bytes(count)).decode().rstrip("=")


MOST_WAITING = 64
"""Maximum requests that wait for a hashing thread. Further requests get status 429."""

_NOBODY = (
    f"$argon2id$v=19$m={_hasher.memory_cost},t={_hasher.time_cost},p={_hasher.parallelism}"
    f"${_random(_hasher.salt_len)}${_random(_hasher.hash_len)}"
)
"""A hash that no password has. Checking it makes unknown names take as long as known ones."""

FREE_OF_ADDRESS, FREE_OF_NAME = 10, 5
"""Failed attempts without a wait, for one address and for one name."""

TICKET_S = 300
"""Time in which a login must be finished with the second factor."""


T = TypeVar("T")


class _Queue:
    """The number of requests that wait for a hashing thread."""

    waiting = 0


async def _off_the_loop(work: Callable[[], T]) -> T:
    if _Queue.waiting >= MOST_WAITING:
        raise rate_limited(1.0)
    _Queue.waiting += 1
    try:
        return await asyncio.get_running_loop().run_in_executor(_threads, work)
    finally:
        _Queue.waiting -= 1


def _verify(password_hash: str, password: str) -> bool:
    try:
        return _hasher.verify(password_hash, password)
    except (VerificationError, InvalidHashError):
        return False


async def hash_password(password: str) -> str:
    """Return the argon2id hash of a password, in PHC form; 429 if too many requests wait."""
    return await _off_the_loop(lambda: _hasher.hash(normal_password(password)))


async def verify_password(password: str, password_hash: str) -> bool:
    """Return whether this is the password; 429 if too many requests wait."""
    return await _matching(password, password_hash) is not None


async def _matching(password: str, password_hash: str) -> str | None:
    """Return the form of the password that has this hash.

    Older versions hashed the password as it was typed, so the other forms are tried as well.
    """
    forms = dict.fromkeys((normal_password(password), password, normalize("NFD", password)))
    return await _off_the_loop(
        lambda: next((form for form in forms if _verify(password_hash, form)), None)
    )


async def make_credential(user_id: int, password: str) -> Credential:
    """Return the row that stores a new password."""
    return Credential(user_id=user_id, password_hash=await hash_password(password))


# Tokens


def make_token(world: World, user_id: int, here: Scope | None = None) -> tuple[str, Token]:
    """Return a new token, and the row that stores it.

    The token has the form that libraries parse: user ID, time and 256 random bits. Only its hash is
    stored, together with facts about the client.
    """
    owner = base64.urlsafe_b64encode(str(user_id).encode()).rstrip(b"=").decode()
    time = base64.urlsafe_b64encode(int(world.clock.wall()).to_bytes(5, "big")).rstrip(b"=")
    text = f"{owner}.{time.decode()}.{secrets.token_urlsafe(32)}"
    os = platform = address = None
    if here is not None:
        os, platform = client_of(said(here, "agent"), said(here, "properties"))
        address = hash_of_address(world, said(here, "address"))
    digest = hashlib.sha256(text.encode()).digest()
    row = Token(
        hash=digest,
        user_id=user_id,
        created_at_ms=world.wall_ms(),
        os=os,
        platform=platform,
        address=address,
    )
    return text, row


async def give_token(world: World, user: User, here: Scope | None = None) -> str:
    """Create a token for a user; refuse disabled accounts."""
    await require_enabled(world, user.id)
    text, row = make_token(world, user.id, here)
    await world.save([row])
    return text


def said(here: Scope, name: str) -> str:
    """Return a fact about the caller's connection: `address`, `agent` or `properties`, or ""."""
    return str(here.params.get(name, ""))


def hash_of_address(world: World, address: str) -> bytes | None:
    """Return a keyed hash of an address, which only recognises the address again."""
    return keyed(world.settings.key, "address", address.encode())[:16] if address else None


# Waiting after failed attempts


class Attempt:
    """One attempt to prove an identity. It counts as failed until `succeed` is called.

    Failures count for the address and for the name. Addresses from which the account was used
    before have a count of their own, so strangers cannot lock the owner out.
    """

    def __init__(self, here: Scope, name: str, own: bool) -> None:
        world = here.world
        address = said(here, "address")
        self._failures = world.counters.failures
        self._keys: list[tuple[Key, int]] = [
            (("name", name, address if own else None), FREE_OF_NAME)
        ]
        if address:
            self._keys.append((("address", address), FREE_OF_ADDRESS))
        now = world.clock.now()
        wait = max(self._failures.wait(key, now) for key, _ in self._keys)
        if wait > 0:
            raise rate_limited(round(wait, 3))
        for key, free in self._keys:
            self._failures.attempt(key, max(1, int(free * world.settings.scale)), now)

    def succeed(self) -> None:
        """Forget the failures of the name, but not earlier ones of the address. Otherwise,
        attackers could reset the count of their address by logging in to their own accounts.
        """
        (name, _), *address = self._keys
        self._failures.succeed(name)
        for key, _ in address:
            self._failures.take_back(key)


async def attempt(here: Scope, name: str, user_id: int | None) -> Attempt:
    """Begin an attempt for `name`; refuse with 429 after too many failures."""
    world = here.world
    own = False
    if user_id is not None:
        address = hash_of_address(world, said(here, "address"))
        tokens = await world.directory.tokens_of(user_id) if address is not None else []
        own = any(token.address == address for token in tokens)
    return Attempt(here, name, own)


async def prove(here: Scope, password: str | None, *, at: str = "password") -> None:
    """Raise 50035 at the field unless this is the caller's password, or a proof in its place."""
    if password and is_proof(here, password):
        await check_session(here)
        return
    me = here.who.user_id
    tried = await attempt(here, f"@{me}", me)
    credential = await here.world.directory.credential(me)
    if (
        credential is None
        or not password
        or not await verify_password(password, credential.password_hash)
    ):
        raise invalid_form(((at,), "PASSWORD_DOES_NOT_MATCH", "Password does not match."))
    tried.succeed()


# Operations


@operation("POST", "/auth/login")
async def login(here: Open, body: Login) -> LoginObject:
    """Log in with a name and a password. The reply has a token, or a ticket for a second factor.

    The name can be a username, or a confirmed e-mail address that no other account has.
    """
    world = here.world
    name = normal(body.login)
    user = await world.directory.user_named(name)
    if user is None and "@" in name and (user := await user_at(world, body.login)) is not None:
        name = user.username  # Failed attempts with either name count together.
    tried = await attempt(here, name, None if user is None else user.id)
    credential = None if user is None else await world.directory.credential(user.id)
    stored = "" if credential is None else credential.password_hash
    known = await _matching(body.password, stored or _NOBODY)
    if user is None or credential is None or known is None:
        raise invalid_login()
    if known != normal_password(known):
        credential = await _renewed(world, credential, known)
    mark = await _mark(world, credential)
    return await _admit(here, user, mark, tried, undelete=body.undelete)


async def admit(
    here: Scope, way: Passkey | Identity, tried: Attempt, *, undelete: bool
) -> LoginObject:
    """Go on with the login of a person whom a passkey or a provider has identified."""
    directory, user_id = here.world.directory, way.user_id
    users, credential = await directory.users([user_id]), await directory.credential(user_id)
    if not users or credential is None:  # The account is being deleted.
        raise Refused(ACCOUNT_DISABLED)
    mark = await _mark(here.world, credential, used=way.id)
    return await _admit(here, users[0], mark, tried, undelete=undelete)


async def _admit(
    here: Scope, user: User, mark: str, tried: Attempt, *, undelete: bool
) -> LoginObject:
    """Return a token, or a ticket for the second factor. Every way to log in ends here."""
    world = here.world
    await require_enabled(world, user.id, undelete=undelete)
    factor = await world.directory.second_factor(user.id)
    tried.succeed()
    if factor is not None:
        return LoginObject(
            user_id=str(user.id),
            mfa=True,
            totp=True,
            backup=True,
            sms=False,
            webauthn=None,
            ticket=_ticket(world, user.id, mark, undelete=undelete),
        )
    if undelete:
        await reenable(world, user.id)
    token = await _begin_session(here, user, mark)
    return LoginObject(
        user_id=str(user.id), token=token, user_settings=await _settings(world, user.id)
    )


async def _mark(world: World, credential: Credential, used: int | None = None) -> str:
    """Return a text that changes with a person's password, passkeys and links to providers.

    Refuse the login if the passkey or link that it has `used` is gone.
    """
    directory, user_id = world.directory, credential.user_id
    ways = [*await directory.passkeys(user_id), *await directory.identities(user_id)]
    if used is not None and all(each.id != used for each in ways):
        raise invalid_login()
    text = " ".join([credential.password_hash, *(str(each.id) for each in ways)])
    return hashlib.sha256(text.encode()).hexdigest()[:16]


async def _begin_session(here: Scope, user: User, mark: str) -> str:
    """Return a new token, unless the person's ways to log in no longer have this mark."""
    world = here.world
    token = await give_token(world, user, here)
    new = NewLogin(token=hashlib.sha256(token.encode()).digest(), mark=mark)
    await call(world, OPERATIONS["confirm_login"], SYSTEM, {"user_id": user.id}, new)
    watch_login(here, user)
    return token


@operation(name="confirm_login", commits=True)
async def confirm_login(here: OfUser, body: NewLogin) -> None:
    """Take back a new token if the ways to log in have changed during its login.

    A change holds the home's lock too. So it either finds the token, or this check finds it.
    """
    world, user_id = here.world, int(here.params["user_id"])
    credential = await world.directory.credential(user_id)
    if credential is None or await _mark(world, credential) != body.mark:
        await world.save([], delete=[Token(hash=body.token, user_id=user_id, created_at_ms=0)])
        raise invalid_login()


async def _renewed(world: World, credential: Credential, password: str) -> Credential:
    """Replace the hash of an older version, and return the credential with the new one."""
    user_id = credential.user_id
    with suppress(Refused):  # Neither a full disk nor a busy server may prevent the login.
        renewal = HashRenewal(before=credential.password_hash, after=await hash_password(password))
        renew = OPERATIONS["renew_password_hash"]
        await call(world, renew, SYSTEM, {"user_id": user_id}, renewal)
        stored = await world.directory.credential(user_id)
        # Another password may have been set meanwhile. This login does not prove that one.
        if stored is not None and stored.password_hash == renewal.after:
            return stored
    return credential


@operation(name="renew_password_hash", commits=True)
async def renew_password_hash(here: OfUser, body: HashRenewal) -> None:
    """Store a new hash of an unchanged password, unless the password has changed meanwhile."""
    user_id = int(here.params["user_id"])
    credential = await here.world.directory.credential(user_id)
    if credential is not None and credential.password_hash == body.before:
        await here.world.write([replace(credential, password_hash=body.after)])


@operation("POST", "/auth/mfa/totp")
async def login_with_totp(here: Open, body: MfaLogin) -> MfaLoginObject:
    """Finish a login with a code of the authenticator."""
    return await _second_step(here, body, recovery=False)


@operation("POST", "/auth/mfa/backup")
async def login_with_backup_code(here: Open, body: MfaLogin) -> MfaLoginObject:
    """Finish a login with a backup code. Each backup code works only once."""
    return await _second_step(here, body, recovery=True)


@operation("POST", "/auth/logout")
async def logout(here: AsPerson) -> None:
    """Revoke the caller's token and close its gateway sessions."""
    token = Token(hash=here.who.token, user_id=here.who.user_id, created_at_ms=0)
    await here.world.write([], [token])
    here.tell([], delete=[token])


async def require_enabled(world: World, user_id: int, *, undelete: bool = False) -> None:
    """Refuse a disabled account. With `undelete`, one that its owner disabled passes."""
    account = await world.directory.account(user_id)
    state = ACTIVE if account is None else account.disabled
    if state != ACTIVE and not (state == DISABLED and undelete):
        raise Refused(ACCOUNT_DISABLED)


async def reenable(world: World, user_id: int) -> None:
    """Enable an account that its owner disabled."""
    account = await world.directory.account(user_id)
    if account is not None and account.disabled == DISABLED:
        await world.save([replace(account, disabled=ACTIVE)])


async def _settings(world: World, user_id: int) -> LoginSettings:
    return LoginSettings(locale=await known_locale(world, user_id) or "en-US")


# The second factor


def _ticket(world: World, user_id: int, mark: str, *, undelete: bool) -> str:
    """Return a sealed ticket that proves the first step. Changed ways to log in void it."""
    until = int(world.clock.wall()) + TICKET_S
    plain = f"{user_id} {until} {int(undelete)} {mark}".encode()
    return ticket(world.settings.key, "login", plain, secrets.token_bytes(16))


async def _second_step(here: Open, body: MfaLogin, *, recovery: bool) -> MfaLoginObject:
    world = here.world
    plain = opened(world.settings.key, "login", body.ticket)
    if plain is None:
        raise Refused(INVALID_MFA_TICKET)
    user_id, until, undelete, mark = plain.decode().split()
    credential = await world.directory.credential(int(user_id))
    (user,) = await world.directory.users([int(user_id)]) or (None,)
    if (
        user is None
        or credential is None
        or int(until) <= world.clock.wall()
        or await _mark(world, credential) != mark
    ):
        raise Refused(INVALID_MFA_TICKET)
    await require_enabled(world, user.id, undelete=undelete == "1")
    tried = await attempt(here, f"mfa {user.id}", user.id)
    given = CodeGiven(body.code, recovery=recovery, totp=not recovery)
    await call(world, OPERATIONS["take_code"], SYSTEM, {"user_id": user.id}, given)
    tried.succeed()
    if undelete == "1":
        await reenable(world, user.id)
    token = await _begin_session(here, user, mark)
    settings = await _settings(world, user.id)
    return MfaLoginObject(user_id=user_id, token=token, user_settings=settings)


@operation(name="take_code", commits=True)
async def take_code(here: OfUser, body: CodeGiven) -> None:
    """Use a code of a user's second factor. The home's lock makes each code work only once."""
    await spend_code(here.world, int(here.params["user_id"]), body)


async def spend_code(world: World, user_id: int, given: CodeGiven) -> None:
    """Use a code of the authenticator or a backup code; raise 60008 if it is invalid.

    The caller must hold the lock of the user's home.
    """
    factor = await world.directory.second_factor(user_id)
    if factor is None:
        raise Refused(INVALID_MFA_CODE)
    bare = bare_code(given.code)
    secret = unseal(world.settings.key, f"totp {user_id}", factor.secret)
    if given.totp and secret is not None:
        step = step_of(secret, bare, world.clock.wall(), factor.step)
        if step is not None:
            await world.write([replace(factor, step=step)])
            return
    if given.recovery:
        code = RecoveryCode(user_id=user_id, hash=hash_of_code(world, user_id, bare))
        if code in await world.directory.recovery_codes(user_id):
            await world.write([], [code])
            return
    raise Refused(INVALID_MFA_CODE)


def bare_code(text: str) -> str:
    """Return a code without spaces and hyphens, in lowercase."""
    return "".join(text.split()).replace("-", "").lower()


def hash_of_code(world: World, user_id: int, bare: str) -> bytes:
    """Return the keyed hash that is stored of a backup code."""
    return keyed(world.settings.key, f"recovery {user_id}", bare.encode())
