"""Tickets: sealed values that a client keeps between two calls, so that no process has to."""

import hashlib
import secrets
from typing import TypeVar

import msgspec

from hearth.core.errors import UNAUTHORIZED, Refused, invalid_form
from hearth.core.models.accounts import OneTimeLink
from hearth.core.models.sign_in import ProofObject
from hearth.core.seal import NONCE_BYTES, opened, ticket
from hearth.world.scopes import Scope
from hearth.world.world import World

PROOF_S = 300
"""Time for which a proof stands for the password."""

SPENT = "spent ticket"
"""The kind of the rows that remember used tickets, in the table of links."""

T = TypeVar("T")


def issue(world: World, use: str, value: object, seconds: int) -> str:
    """Return a ticket with `value`, which opens for the same `use` only."""
    plain = msgspec.msgpack.encode((int(world.clock.wall()) + seconds, value))
    return ticket(world.settings.key, use, plain, secrets.token_bytes(NONCE_BYTES))


def read(world: World, use: str, text: str, kind: type[T]) -> T | None:
    """Return the value of a ticket, or None if the ticket is invalid or has expired."""
    plain = opened(world.settings.key, use, text)
    if plain is None:
        return None
    until, value = msgspec.msgpack.decode(plain)
    return msgspec.convert(value, kind) if world.clock.wall() < until else None


def redeem(world: World, use: str, text: str, kind: type[T]) -> T:
    """Return the value of a ticket, or raise 50035."""
    value = read(world, use, text, kind)
    if value is None:
        raise expired()
    return value


async def unspent(world: World, name: str, seconds: int) -> OneTimeLink:
    """Return the row that marks a ticket as used, or raise 50035 if that row is stored.

    `name` is a random part of the ticket's value, and `seconds` is its lifetime.
    """
    hash = hashlib.sha256(f"{SPENT} {name}".encode()).digest()
    if await world.directory.link(hash) is not None:
        raise expired()
    until = world.wall_ms() + 2 * seconds * 1000  # The row outlives the ticket: clocks differ.
    return OneTimeLink(hash=hash, kind=SPENT, user_id=None, expires_at_ms=until)


async def spend(world: World, name: str, seconds: int) -> None:
    """Mark a ticket as used, or raise 50035 if it is. Forget the tickets that have expired."""
    async with world.spending:
        mark, now = await unspent(world, name, seconds), world.wall_ms()
        known = await world.directory.links(SPENT)
        await world.write([mark], [each for each in known if each.expires_at_ms < now])


def expired() -> Refused:
    """Return the refusal of a ticket."""
    said = "The ticket has expired, was used, or belongs to another request. Begin again."
    return invalid_form((("ticket",), "INVALID_TICKET", said))


def in_session(here: Scope, use: str) -> str:
    """Return a `use` whose tickets only the caller's session can redeem."""
    return f"{use} {here.who.user_id} {here.who.token.hex()}"


async def check_session(here: Scope) -> None:
    """Raise 401 if the caller's session has ended while the call waited for the home's lock.

    The tickets of a session end with it. Otherwise a waiting call could undo a recovery.
    """
    if await here.world.directory.token(here.who.token) is None:
        raise Refused(UNAUTHORIZED)


def give_proof(here: Scope) -> ProofObject:
    """Return a proof for a caller who has just used a passkey or logged in at a provider."""
    proof = issue(here.world, in_session(here, "proof"), True, PROOF_S)
    return ProofObject(proof=proof, expires_in=PROOF_S)


def is_proof(here: Scope, text: str) -> bool:
    """Return whether a text is a valid proof of the caller's session."""
    return read(here.world, in_session(here, "proof"), text, bool) is True
