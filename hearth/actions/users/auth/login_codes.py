"""Logging in a new device from a logged-in one.

1. The logged-in device reauthenticates, and shows a code.
2. The new device claims the code, and shows a number. Only the first claim counts.
3. The user types that number on the logged-in device, which stores the new session.
4. The new device fetches its token with the ticket from its claim.

The session is an ordinary one from step 3, so whatever ends sessions also stops step 4.
"""

import hashlib
import hmac

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.users.auth import tickets
from hearth.actions.users.auth.attempts import begin_attempt
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.security_emails import LoginFacts, login_facts, new_device_steps
from hearth.actions.users.auth.tokens import (
    format_token,
    hash_ip_address,
    request_info,
    require_enabled,
    require_local_logins,
    save_session,
)
from hearth.actions.users.auth.typed_codes import generate_typed_code, normalize_typed_code
from hearth.core.encryption import keyed_hash
from hearth.core.errors import INVALID_LOGIN_CODE, ApiError, invalid_form, rate_limited
from hearth.core.operations import SYSTEM, operation
from hearth.core.outbox import SealedBody
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.login_codes import (
    LoginCode,
    LoginCodeAccountObject,
    LoginCodeApproval,
    LoginCodeClaim,
    LoginCodeCreate,
    LoginCodeFinish,
    LoginCodeObject,
    LoginCodeStatusObject,
    LoginCodeTicketObject,
    LoginCodeTokenObject,
)
from hearth.core.users.auth.login_methods import base64url
from hearth.core.users.models import Token
from hearth.core.users.user_agents import identify_client
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up, seal_body, unseal_body
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, PublicScope, SystemUserScope
from hearth.util.hosts import is_private
from hearth.util.typed_input import normalize_code

CODE_TTL_S = 300
"""How long a code waits for a claim, and a claim for its approval."""

TICKET_TTL_S = 3600
"""How long a device can sleep before it fetches its token."""

SHORT_GROUPS, LONG_GROUPS = 2, 7

FREE_GUESSES = 100
"""Wrong short codes that all addresses together can try per `CODE_TTL_S` before backoff starts."""

TICKET_PURPOSE = "login code"

PATH = "/auth/login-code"


class ClaimRequest(Struct, kw_only=True):
    """A claim to store under the user's lock."""

    link_hash: bytes
    token: bytes
    device: bytes


class ClaimTicket(Struct, kw_only=True):
    """A device's future token, and the code whose approval makes it valid."""

    link_hash: bytes
    token: str


# The logged-in device


@operation("POST", PATH, rate=Rate(10, per=60), lock="call", extension=True)
async def create_login_code(scope: HumanScope, body: LoginCodeCreate) -> LoginCodeObject:
    """Create a code that logs in one more device. It replaces this session's previous code."""
    runtime = scope.runtime
    require_local_logins(runtime)
    await reauthenticate(scope, body.password)
    await tickets.require_active_session(scope)
    short, long = generate_typed_code(SHORT_GROUPS), generate_typed_code(LONG_GROUPS)
    row = LoginCode(
        login=scope.caller.token,
        user_id=scope.caller.user_id,
        link_hash=_hash_code(runtime, long),
        code_hash=_hash_code(runtime, short),
        started_at_ms=runtime.wall_ms(),
        address=hash_ip_address(runtime, request_info(scope, "address")),
    )
    await runtime.write([row])
    # Browsers never send a fragment, so it reaches no log and no Referer header.
    url = f"{body.origin or runtime.settings.origin}/login/code#{normalize_typed_code(long)}"
    return LoginCodeObject(code=short, url=url, expires_in=CODE_TTL_S)


@operation("GET", PATH, extension=True)
async def get_login_code(scope: HumanScope) -> LoginCodeStatusObject:
    """Return the state of this session's login code, and the device that has claimed it."""
    runtime = scope.runtime
    row = await runtime.metadata.session_login_code(scope.caller.token)
    if row is not None and row.approved:
        return LoginCodeStatusObject(state="approved")
    if row is None or not _is_current(runtime, row):
        return LoginCodeStatusObject(state="none")
    if row.device is None:
        return LoginCodeStatusObject(state="waiting")
    facts = unseal_body(runtime, SealedBody(row.device), LoginFacts)
    os, platform = identify_client(facts.agent, facts.properties)
    same_network = None
    # Behind a proxy or a published port, a stranger has the same private address as the user.
    if facts.address and not is_private(facts.address.partition("/")[0]):
        same_network = hash_ip_address(runtime, facts.address) == row.address
    return LoginCodeStatusObject(
        state="claimed", os=os, platform=platform, same_network=same_network
    )


@operation("POST", PATH + "/approve", rate=Rate(10, per=60), lock="call", extension=True)
async def approve_login_code(scope: HumanScope, body: LoginCodeApproval) -> None:
    """Log in the device that has claimed this session's code, given the number that it shows."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    require_local_logins(runtime)
    row = await runtime.metadata.session_login_code(scope.caller.token)
    if row is None or row.token is None or not (row.approved or _is_current(runtime, row)):
        raise ApiError(INVALID_LOGIN_CODE)
    expected = _derive_number(runtime, row.token)
    if not hmac.compare_digest(normalize_code(body.number).encode(), expected.encode()):
        message = "This is not the number of the device that has used the code."
        raise invalid_form((("number",), "WRONG_NUMBER", message))
    if row.device is None:  # An earlier attempt succeeded.
        return
    await require_enabled(runtime, caller_id)
    approver = await tickets.require_active_session(scope)
    facts = unseal_body(runtime, SealedBody(row.device), LoginFacts)
    os, platform = identify_client(facts.agent, facts.properties)
    token = Token(
        hash=row.token,
        user_id=caller_id,
        created_at_ms=runtime.wall_ms(),
        os=os,
        platform=platform,
        address=hash_ip_address(runtime, facts.address),
        method_id=approver.method_id,  # Deleting a passkey also ends what its sessions have let in.
    )
    approved = replace(row, device=None, approved=True, transfer=body.transfer)
    steps = new_device_steps(runtime, caller_id, facts)
    async with follow_up(scope, *steps, background=True) as entries:
        await save_session(runtime, token, "code", [approved, *entries], approver=approver)


@operation("DELETE", PATH, lock="call", extension=True)
async def delete_login_code(scope: HumanScope) -> None:
    """Cancel this session's login code. A device that is already approved stays logged in."""
    row = await scope.runtime.metadata.session_login_code(scope.caller.token)
    if row is not None and row.transfer is None:  # The device may not have fetched it yet.
        await scope.runtime.write([], [row])


# The new device


@operation("POST", PATH + "/check", rate=Rate(20, per=60), runs_on="any_leader", extension=True)
async def check_login_code(scope: PublicScope, body: LoginCodeClaim) -> LoginCodeAccountObject:
    """Return the account of a login code, which the user must see first. It is not used up."""
    row, _ = await _require_code(scope, body)
    await scope.runtime.load_users([row.user_id])
    return LoginCodeAccountObject(username=scope.runtime.user(row.user_id).username)


@operation("POST", PATH + "/claim", rate=Rate(20, per=60), runs_on="any_leader", extension=True)
async def claim_login_code(scope: PublicScope, body: LoginCodeClaim) -> LoginCodeTicketObject:
    """Use up a login code, and ask the device that shows it for approval."""
    runtime = scope.runtime
    row, token = await _require_code(scope, body)
    # Properties are free text, with which a stranger could write instructions into the prompt.
    device = seal_body(runtime, replace(login_facts(scope), properties=""))
    claim = ClaimRequest(link_hash=row.link_hash, token=_hash_token(token), device=device.content)
    await dispatch(runtime, save_login_claim, SYSTEM, {"user_id": row.user_id}, claim)
    waiting = ClaimTicket(link_hash=row.link_hash, token=token)
    return LoginCodeTicketObject(
        ticket=tickets.issue(runtime, TICKET_PURPOSE, waiting, TICKET_TTL_S),
        number=_derive_number(runtime, claim.token),
    )


@operation(lock="call")
async def save_login_claim(scope: SystemUserScope, body: ClaimRequest) -> None:
    """Store a claim under the user's lock, which lets only the first one win."""
    runtime = scope.runtime
    row = await runtime.metadata.login_code(body.link_hash)
    if row is None or row.token not in (None, body.token):
        raise ApiError(INVALID_LOGIN_CODE)
    if row.token is None:
        now_ms = runtime.wall_ms()
        await runtime.write(
            [replace(row, token=body.token, device=body.device, started_at_ms=now_ms)]
        )


@operation("POST", PATH + "/finish", runs_on="any_leader", extension=True)
async def login_with_code(scope: PublicScope, body: LoginCodeFinish) -> LoginCodeTokenObject:
    """Return the token of a device once it is approved. Poll this every two seconds."""
    runtime = scope.runtime
    require_local_logins(runtime)
    waiting = tickets.read(runtime, TICKET_PURPOSE, body.ticket, ClaimTicket)
    if waiting is None:
        raise ApiError(INVALID_LOGIN_CODE)
    # In the other order, an approval between the two reads would look like a revoked session.
    row = await runtime.metadata.login_code(waiting.link_hash)
    if await runtime.metadata.token(_hash_token(waiting.token)) is not None:
        row = await runtime.metadata.login_code(waiting.link_hash)  # It may be approved only now.
        return LoginCodeTokenObject(token=waiting.token, transfer=(row and row.transfer) or UNSET)
    if row is None or row.approved or not _is_current(runtime, row):
        raise ApiError(INVALID_LOGIN_CODE)
    return LoginCodeTokenObject()


async def _require_code(scope: PublicScope, body: LoginCodeClaim) -> tuple[LoginCode, str]:
    """Return a code that no other device has claimed, and the token that this one would get."""
    runtime = scope.runtime
    require_local_logins(runtime)
    code_hash = _hash_code(runtime, body.code)
    attempt = await begin_attempt(scope, f"login code {code_hash.hex()[:32]}", None)
    # Long codes are exempt, so that guessing can't keep anybody from scanning.
    is_short = len(normalize_typed_code(body.code)) == 4 * SHORT_GROUPS
    guesses = ("login codes", int(runtime.clock.wall()) // CODE_TTL_S)
    free = max(1, int(FREE_GUESSES * runtime.settings.scale))
    if is_short and (wait := await runtime.counters.attempt(guesses, free, runtime.clock.now())):
        raise rate_limited(round(wait, 3))
    row = await runtime.metadata.login_code(code_hash)
    if row is None or not _is_current(runtime, row):
        raise ApiError(INVALID_LOGIN_CODE)
    token = _derive_token(runtime, row, body.secret)
    if row.token not in (None, _hash_token(token)):
        raise ApiError(INVALID_LOGIN_CODE)
    await attempt.succeed()
    if is_short:
        await runtime.counters.refund_attempt(guesses)
    return row, token


async def prune_login_codes(runtime: Runtime) -> None:
    """Delete expired codes, which can hold details of a device, or an encrypted DM key."""
    before_ms = runtime.expiry_clock.now_ms() - TICKET_TTL_S * 1000
    if expired := await runtime.metadata.list_login_codes(before_ms):
        await runtime.write([], expired)


def _is_current(runtime: Runtime, row: LoginCode) -> bool:
    # The distance counts, so that a code from a clock that ran ahead doesn't last for days.
    return abs(runtime.wall_ms() - row.started_at_ms) < CODE_TTL_S * 1000


def _hash_code(runtime: Runtime, code: str) -> bytes:
    return keyed_hash(runtime.settings.key, "login code", normalize_typed_code(code).encode())


def _hash_token(token: str) -> bytes:
    return hashlib.sha256(token.encode()).digest()


def _derive_token(runtime: Runtime, row: LoginCode, secret: str) -> str:
    """Return the same token for each retry of a device, without storing it or the secret."""
    random = keyed_hash(runtime.settings.key, "login code token", row.link_hash + secret.encode())
    return format_token(row.user_id, 0, base64url(random))


def _derive_number(runtime: Runtime, token_hash: bytes) -> str:
    """Return three digits that a device can neither choose nor predict."""
    digest = keyed_hash(runtime.settings.key, "login code number", token_hash)
    return str(100 + int.from_bytes(digest) % 900)
