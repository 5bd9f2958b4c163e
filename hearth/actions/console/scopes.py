"""The scopes of the console's routes: only active operators enter, and changes need a proof."""

from hearth.actions.people import tickets
from hearth.core.console_errors import CONSOLE_OFF, NOT_AN_OPERATOR, PROOF_NEEDED
from hearth.core.errors import UNAUTHORIZED, USERS_ONLY, Refused
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.sign_in import ProofObject
from hearth.core.operations import Principal
from hearth.world.scopes import Params, Scope
from hearth.world.world import World


async def require_operator(world: World, who: Principal) -> None:
    """Refuse everybody but an operator's own session. Reads the account anew for each call."""
    if who.kind == "bot":
        raise Refused(USERS_ONLY)
    if who.kind != "user" or who.bearer is not None:
        raise Refused(UNAUTHORIZED)
    account = await world.directory.account(who.user_id)
    if account is None or not account.operator or account.disabled != ACTIVE:
        raise Refused(NOT_AN_OPERATOR)
    if not world.settings.console:
        raise Refused(CONSOLE_OFF)


def _use(who: Principal) -> str:
    """Return the use of a session's proofs. Proofs for the account's own settings do not count,
    because they can be had without the second factor.
    """
    return f"console {who.user_id} {who.token.hex()}"


def give_proof(here: Scope) -> ProofObject:
    """Return a proof that lets the caller's session make changes for some minutes."""
    proof = tickets.issue(here.world, _use(here.who), True, tickets.PROOF_S)
    return ProofObject(proof=proof, expires_in=tickets.PROOF_S)


def require_proof(world: World, who: Principal, params: Params) -> None:
    """Refuse a call unless its header `X-Hearth-Proof` has a valid proof of its session."""
    if tickets.read(world, _use(who), str(params.get("proof", "")), bool) is not True:
        raise Refused(PROOF_NEEDED)


class InConsole(Scope):
    """For operators in the console. It has no home."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        await require_operator(world, who)
        return 0


class ChangingInConsole(InConsole):
    """For operators with a recent proof. The operation must call `write_down` before it acts."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        key = await super().place(world, who, params)
        require_proof(world, who, params)
        return key


class ProvingInConsole(InConsole):
    """For operators who ask for a proof. The home is the caller's own."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        await super().place(world, who, params)
        return who.user_id
