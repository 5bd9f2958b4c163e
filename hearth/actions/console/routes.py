"""The console's HTTP routes, which run operator operations for logged-in operators."""

from contextlib import suppress
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.console.allowlist import ALLOWED_OPERATIONS, PASSWORD_LINK_OPERATIONS, READ_ONLY
from hearth.actions.console.log_summaries import summarize_request
from hearth.actions.console.scopes import (
    ConsoleProofScope,
    ConsoleScope,
    issue_console_proof,
    require_operator,
    require_proof,
)
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.users.auth.attempts import begin_attempt
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.mfa_codes import consume_mfa_code
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.users.auth.tokens import require_local_logins
from hearth.core.errors import NOT_IN_CONSOLE, ApiError, invalid_form
from hearth.core.idempotency import Action
from hearth.core.operations import OPERATIONS, OPERATOR, operation
from hearth.core.ports.errors import StorageError
from hearth.core.rate_limits import Rate
from hearth.core.serialization import decode
from hearth.core.users.auth.login_methods import ProofObject
from hearth.core.users.auth.models import CurrentPassword, MfaCode, MfaCodeSubmission
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params


class ConsoleProofForm(Struct):
    """An MFA code, or the password for accounts without MFA.

    A proof from a passkey or SSO provider can replace the password.
    """

    password: CurrentPassword | None = None
    code: MfaCode | None = None


class ConsoleCall(Struct):
    """An operation's arguments."""

    arguments: dict[str, Any] = {}

    def __post_init__(self) -> None:
        try:
            msgspec.msgpack.encode(self.arguments)  # The call may be forwarded to another process.
        except (OverflowError, RecursionError):
            raise invalid_form((("arguments",), "BASE_TYPE_INVALID", "Too large.")) from None


class ConsoleResponse(Struct):
    """The result of an operation, as `hearth admin --json` prints it."""

    value: Any


@operation("POST", "/console/proof", lock="call", rate=Rate(10, per=60), extension=True)
async def create_console_proof(scope: ConsoleProofScope, body: ConsoleProofForm) -> ProofObject:
    """Reauthenticate, and return a proof that allows console changes for five minutes.

    Send it in the `X-Hearth-Proof` header.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if await runtime.metadata.second_factor(caller_id) is None:
        await reauthenticate(scope, body.password)
    elif body.code is None:
        raise invalid_form((("code",), "BASE_TYPE_REQUIRED", "This field is required"))
    else:
        login_attempt = await begin_attempt(scope, f"mfa {caller_id}", caller_id)
        await consume_mfa_code(runtime, caller_id, MfaCodeSubmission(body.code))
        await login_attempt.succeed()
    return issue_console_proof(scope)


def _is_change(params: Params, body: object) -> bool:
    return ALLOWED_OPERATIONS.get(str(params["name"]), READ_ONLY).summary is not None


@operation(
    "POST",
    "/console/calls/{name}",
    rate=Rate(200, per=10),
    extension=True,
    retry=Action(applies=_is_change),
)
async def call_in_console(scope: ConsoleScope, name: str, body: ConsoleCall) -> ConsoleResponse:
    """Run a console operation. Only server operators can call this.

    Changes require the `X-Hearth-Proof` header and are written to the operator log first. These
    operations serve the web client and may change between versions.
    """
    runtime = scope.runtime
    policy = ALLOWED_OPERATIONS.get(name)
    if policy is None:
        raise ApiError(NOT_IN_CONSOLE)
    if name in PASSWORD_LINK_OPERATIONS:
        require_local_logins(runtime)
    # Access may have been revoked while the request body was arriving.
    await require_active_session(scope)
    await require_operator(runtime, scope.caller)
    if policy.summary is not None:
        require_proof(runtime, scope.caller, scope.params)
    target = OPERATIONS[name]
    form = None if target.body is None else decode(target.body, msgspec.json.encode(body.arguments))
    params: dict[str, int | str] = {"person_id": scope.caller.user_id}
    params["operator_login"] = scope.caller.token.hex()
    if policy.summary is not None:
        params["entry_id"] = await log_operator_action(
            scope, name, 0, await summarize_request(runtime, policy, form)
        )
    try:
        result = await dispatch_operation(runtime, target, OPERATOR, params, form)
        return ConsoleResponse(result.value)
    except Exception:
        await _mark_entry_rejected(runtime, int(params.get("entry_id", 0)))
        raise


async def _mark_entry_rejected(runtime: Runtime, entry_id: int) -> None:
    with suppress(ApiError, StorageError):
        if entry := await runtime.metadata.operator_entry(entry_id):
            await runtime.write([replace(entry, refused=True)])
