"""Console scopes: only active operators are admitted, and changes require reauthentication."""

from hearth.actions.users.auth import tickets
from hearth.core.errors import (
    CONSOLE_OFF,
    NOT_AN_OPERATOR,
    PROOF_NEEDED,
    UNAUTHORIZED,
    USERS_ONLY,
    ApiError,
)
from hearth.core.operations import Principal
from hearth.core.users.auth.login_methods import ProofObject
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params, Scope


async def require_operator(runtime: Runtime, caller: Principal) -> None:
    """Require an operator's own session. The account is reloaded on every call."""
    if caller.kind == "bot":
        raise ApiError(USERS_ONLY)
    if caller.kind != "user" or caller.bearer is not None:
        raise ApiError(UNAUTHORIZED)
    account = await runtime.metadata.account(caller.user_id)
    if account is None or not account.operator or account.disabled != ACTIVE:
        raise ApiError(NOT_AN_OPERATOR)
    if not runtime.settings.console:
        raise ApiError(CONSOLE_OFF)


def _proof_purpose(caller: Principal) -> str:
    """Return the key purpose that binds a console proof to a session.

    Proofs for account settings are not accepted, because they can be obtained without MFA.
    """
    return f"console {caller.user_id} {caller.token.hex()}"


def issue_console_proof(scope: Scope) -> ProofObject:
    """Return a proof that lets the caller's session make changes for some minutes."""
    proof = tickets.issue(scope.runtime, _proof_purpose(scope.caller), True, tickets.PROOF_TTL_S)
    return ProofObject(proof=proof, expires_in=tickets.PROOF_TTL_S)


def require_proof(runtime: Runtime, caller: Principal, params: Params) -> None:
    """Require a valid proof for this session in the `X-Hearth-Proof` header."""
    if (
        tickets.read(runtime, _proof_purpose(caller), str(params.get("proof", "")), bool)
        is not True
    ):
        raise ApiError(PROOF_NEEDED)


class ConsoleScope(Scope):
    """Admits operators. Has no aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        await require_operator(runtime, caller)
        return 0


class ConsoleProofScope(ConsoleScope):
    """Admits operators who are reauthenticating. Runs in the caller's aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        await super().locate(runtime, caller, params)
        return caller.user_id
