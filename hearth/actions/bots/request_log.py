"""The request log: each process notes refusals, and the owner of the bot's home stores them."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from msgspec import Struct

from hearth.actions.bots.scopes import OfApplication
from hearth.core.errors import Refused
from hearth.core.models.request_log import Refusal, RequestLog, Source, merged
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.world.gate import call
from hearth.world.scopes import OfUser
from hearth.world.world import World

PATH = "/applications/{application_id}/request-log"

GATHER_S = 1.0
"""Seconds for which a process gathers the refusals of an application before it stores them."""

MOST_CHARACTERS = 300
"""Maximum length of each text in an entry."""

MOST_DETAILS = 10
"""Maximum wrong fields or missing permissions in an entry."""


class Noted(Struct):
    """Refusals that one process has gathered."""

    refusals: tuple[Refusal, ...]


def note_refusal(
    world: World,
    application_id: int,
    source: Source,
    subject: str,
    *,
    reason: str,
    remedy: str,
    code: int = 0,
    status: int = 0,
    details: Sequence[str] = (),
) -> None:
    """Add an entry to an application's request log, from any process, without waiting.

    A bot has the ID of its application. `Refusal` explains the arguments. No text may hold a token
    or something that a member wrote.
    """
    refusal = Refusal(
        source=source,
        subject=_short(subject),
        reason=_short(reason),
        remedy=remedy,
        code=code,
        status=status,
        details=tuple(map(_short, details[:MOST_DETAILS])),
        at_ms=world.wall_ms(),
    )
    waiting = world.applications.refusals
    if application_id not in waiting:
        asyncio.get_running_loop().call_later(GATHER_S, _start_storing, world, application_id)
    waiting[application_id] = merged([refusal, *waiting.get(application_id, ())])


def _short(text: str) -> str:
    """Return a text that every database can store."""
    return text[:MOST_CHARACTERS].encode(errors="replace").decode().replace("\0", "?")


def _start_storing(world: World, application_id: int) -> None:
    with suppress(RuntimeError):  # The process is stopping.
        world.tasks.start(_store(world, application_id), name="request-log")


async def _store(world: World, application_id: int) -> None:
    """Store what this process has noted for an application. If storage fails, it is dropped."""
    refusals = world.applications.refusals.pop(application_id, ())
    if refusals:
        with suppress(Refused):
            at = {"user_id": application_id}
            await call(world, OPERATIONS["store_refusals"], SYSTEM, at, Noted(refusals))


@operation(name="store_refusals", commits=True)
async def store_refusals(here: OfUser, body: Noted) -> None:
    """Add refusals to a request log, under the lock of the bot's home."""
    world, application_id = here.world, int(here.params["user_id"])
    log = await world.directory.request_log(application_id)
    refusals = merged([*body.refusals, *(log.refusals if log else ())])
    await world.write([RequestLog(application_id=application_id, refusals=refusals)])


@operation("GET", PATH)
async def get_request_log(here: OfApplication, application_id: int) -> list[Refusal]:
    """Return the last 100 refusals of an application, the newest first."""
    log = await here.world.directory.request_log(application_id)
    waiting = here.world.applications.refusals.get(application_id, ())
    return list(merged([*waiting, *(log.refusals if log else ())]))


@operation("DELETE", PATH, commits=True)
async def clear_request_log(here: OfApplication, application_id: int) -> None:
    """Delete all entries of an application's request log."""
    here.world.applications.refusals.pop(application_id, None)
    await here.world.write([], [RequestLog(application_id=application_id)])
