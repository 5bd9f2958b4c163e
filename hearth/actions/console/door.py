"""The door of the console: it runs the operator's operations for people who are operators."""

from contextlib import suppress
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.console.offered import OFFERED
from hearth.actions.console.scopes import (
    InConsole,
    ProvingInConsole,
    give_proof,
    require_operator,
    require_proof,
)
from hearth.actions.console.summaries import summary_of
from hearth.actions.operator.operator_log import write_down
from hearth.actions.people.auth import attempt, prove, spend_code
from hearth.actions.people.tickets import check_session
from hearth.core.console_errors import NOT_IN_CONSOLE
from hearth.core.errors import Refused, invalid_form
from hearth.core.limits import Rate
from hearth.core.models.accounts import Code, CodeGiven, GivenPassword
from hearth.core.models.sign_in import ProofObject
from hearth.core.operations import OPERATIONS, OPERATOR, operation
from hearth.core.ports.failures import StorageFull
from hearth.core.wire import decode
from hearth.world.gate import call
from hearth.world.world import World


class ConsoleProofAsked(Struct):
    """A code of the second factor. Accounts without a second factor give their password.

    The proof of a passkey or a provider can stand in place of the password.
    """

    password: GivenPassword | None = None
    code: Code | None = None


class ConsoleCall(Struct):
    """The request of an operation. Its fields depend on the operation."""

    arguments: dict[str, Any] = {}

    def __post_init__(self) -> None:
        try:
            msgspec.msgpack.encode(self.arguments)  # The call may travel to another process.
        except (OverflowError, RecursionError):
            raise invalid_form((("arguments",), "BASE_TYPE_INVALID", "Too large.")) from None


class ConsoleReply(Struct):
    """The result of an operation, as `hearth admin --json` prints it."""

    value: Any


@operation("POST", "/console/proof", commits=True, rate=Rate(10, per=60))
async def create_console_proof(here: ProvingInConsole, body: ConsoleProofAsked) -> ProofObject:
    """Return a proof with which an operator's session can make changes for five minutes.

    Send it in the header `X-Hearth-Proof`.
    """
    world, me = here.world, here.who.user_id
    if await world.directory.second_factor(me) is None:
        await prove(here, body.password)
    elif body.code is None:
        raise invalid_form((("code",), "BASE_TYPE_REQUIRED", "This field is required"))
    else:
        tried = await attempt(here, f"mfa {me}", me)
        await spend_code(world, me, CodeGiven(body.code))
        tried.succeed()
    return give_proof(here)


@operation("POST", "/console/calls/{name}", rate=Rate(200, per=10))
async def call_in_console(here: InConsole, name: str, body: ConsoleCall) -> ConsoleReply:
    """Run an operation of the operator's console. Only operators of the server can.

    A change needs the header `X-Hearth-Proof`, and is written to the operator log first. The
    operations serve the web client, and can differ in the next version.
    """
    world = here.world
    offer = OFFERED.get(name)
    if offer is None:
        raise Refused(NOT_IN_CONSOLE)
    # The request can have taken long to arrive.
    await check_session(here)
    await require_operator(world, here.who)
    if offer.summary is not None:
        require_proof(world, here.who, here.params)
    wanted = OPERATIONS[name]
    form = None if wanted.body is None else decode(wanted.body, msgspec.json.encode(body.arguments))
    params = {"person_id": here.who.user_id}
    if offer.summary is not None:
        params["entry_id"] = await write_down(here, name, 0, await summary_of(world, offer, form))
    try:
        return ConsoleReply((await call(world, wanted, OPERATOR, params, form)).value)
    except Exception:
        await _note_refusal(world, params.get("entry_id", 0))
        raise


async def _note_refusal(world: World, entry_id: int) -> None:
    with suppress(Refused, StorageFull):
        if entry := await world.directory.operator_entry(entry_id):
            await world.write([replace(entry, refused=True)])
