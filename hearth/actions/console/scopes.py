"""The scopes of the console's routes: only active operators enter, and changes need a proof."""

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
    """Refuse everybody but an operator's own session. Reads the account anew for each call."""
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
    """Return the use of a session's proofs. Proofs for the account's own settings do not count,
    because they can be had without the second factor.
    """
    return f"console {caller.user_id} {caller.token.hex()}"


def issue_console_proof(scope: Scope) -> ProofObject:
    """Return a proof that lets the caller's session make changes for some minutes."""
    proof = tickets.issue(scope.runtime, _proof_purpose(scope.caller), True, tickets.PROOF_TTL_S)
    return ProofObject(proof=proof, expires_in=tickets.PROOF_TTL_S)


def require_proof(runtime: Runtime, caller: Principal, params: Params) -> None:
    """Refuse a call unless its header `X-Hearth-Proof` has a valid proof of its session."""
    if (
        tickets.read(runtime, _proof_purpose(caller), str(params.get("proof", "")), bool)
        is not True
    ):
        raise ApiError(PROOF_NEEDED)


class ConsoleScope(Scope):
    """For operators in the console. It has no aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        await require_operator(runtime, caller)
        return 0


class ConsoleProofScope(ConsoleScope):
    """For operators who ask for a proof. The aggregate is the caller's own."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        await super().locate(runtime, caller, params)
        return caller.user_id
