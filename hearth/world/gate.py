"""The gate: every call enters here once, and is checked in the same order."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any, cast

from msgspec import Struct

from hearth.core.deferred import refuse_deferred
from hearth.core.errors import MISSING_SCOPE, UNAUTHORIZED, Refused
from hearth.core.limits import Limit
from hearth.core.models.attachments import Upload
from hearth.core.operations import ANY_SCOPE, Bearer, Created, Operation, Principal, Reply
from hearth.core.ports.failures import Unavailable
from hearth.core.ports.processes import Link, OwnerChanged
from hearth.world.activity import DEEDS
from hearth.world.home import UNCONFIRMED, Home
from hearth.world.limits import count_call
from hearth.world.sanctions import enforce
from hearth.world.scopes import InGuild, Params, Scope
from hearth.world.voicing import settle
from hearth.world.world import World


class Sent(Struct, gc=False, kw_only=True):
    """The content of a request: decoded forms, the audit log reason and stored files."""

    body: Any = None
    query: Struct | None = None
    reason: str | None = None
    uploads: Sequence[Upload] = ()


Check = Callable[[int], Awaitable[None]]
"""Raise a refusal unless the caller may make this call and has the given permissions."""

Reader = Callable[[Check], Awaitable[Sent]]
"""Read a request. A reader awaits the check before it stores the first file."""


async def call(
    world: World,
    operation: Operation,
    who: Principal,
    params: Params,
    body: Any = None,
    query: Struct | None = None,
    reason: str | None = None,
    uploads: Sequence[Upload] = (),
    *,
    read: Reader | None = None,
) -> Reply:
    """Run `operation` for `who`, in this process or in the one that owns the home.

    The steps are: find the home, count the rate limit, check access and permissions, read the
    request, take the home's lock if the operation commits, check sanctions, run the operation.
    The first step that fails raises `Refused`, so callers without access learn nothing about forms.
    `params` are the parameters of the path by name.

    Doors pass `read`; calls from inside pass decoded forms. The request is read before the lock is
    taken, so a slow upload delays nobody. If the home changes meanwhile, access and permissions are
    checked again.
    """
    if who.bearer is not None:
        _check_bearer(operation, who.bearer)
    scope: type[Scope] = operation.scope
    sent = Sent(body=body, query=query, reason=reason, uploads=uploads)
    try:
        key = await scope.place(world, who, params)
    except Refused as refused:
        refused.limit = count_call(world, world.nowhere, operation.bucket, operation.rate, who, 0)
        raise
    link = world.placement.link(key)
    if link is not None:
        if read is not None:
            try:
                sent = await read(partial(_check_copy, world, operation, key, who, params))
            except Refused as refused:
                refused.limit = await link.count(operation.name, who, dict(params))
                raise
        if operation.anywhere:
            return await _read_anywhere(world, link, operation, key, who, params, sent)
        return await _pass_on(link, operation, who, params, sent)
    if who.kind == "user" and operation.method in DEEDS:
        world.activity.note(who.user_id)
    home = await _home(world, operation, key)
    limit = _count(world, operation, home, who, params)
    try:
        here: Scope | None = None
        if thread_id := _thread_named(scope, home, params):
            await world.threads.load(home, thread_id)
        if read is not None:
            here = _enter(world, operation, home, who, params)
            sent = await read(partial(_check, here, operation))
            # A home can leave memory during a long upload.
            home = await _home(world, operation, key)
            if thread_id:
                await world.threads.load(home, thread_id)
        if operation.commits and key:
            value = await _run_locked(world, operation, home, who, params, sent, here)
        else:
            value = await _run(world, operation, home, who, params, sent, here)
    except Refused as refused:
        refused.limit = limit
        raise
    return Reply(value, limit, isinstance(value, Created))


def _pass_on(
    link: Link, operation: Operation, who: Principal, params: Params, sent: Sent
) -> Awaitable[Reply]:
    return link.call(
        operation.name, who, dict(params), sent.body, sent.query, sent.reason, sent.uploads
    )


async def _read_anywhere(
    world: World,
    link: Link,
    operation: Operation,
    key: int,
    who: Principal,
    params: Params,
    sent: Sent,
) -> Reply:
    """Run a call that changes nothing on this process's copy, or in the owner if there is none.

    The owner counts the call first. Its answer follows all earlier commits, so the copy then has
    every change that was acknowledged before the call began, such as a ban.
    """
    if _copy_for(world, link, operation.scope, key, params) is not None:
        limit = await link.count(operation.name, who, dict(params))
        home = _copy_for(world, link, operation.scope, key, params)
        if home is not None and home.n != UNCONFIRMED:
            try:
                return Reply(await _run(world, operation, home, who, params, sent, None), limit)
            except (OwnerChanged, Unavailable):
                pass  # The owner may still reach the database.
            except Refused as refused:
                refused.limit = limit
                raise
    reply = await _pass_on(link, operation, who, params, sent)
    # Only calls that succeed count, so that strangers cannot fill the memory.
    is_missing = operation.scope.holds_guild and link.is_level and key not in world.homes
    if is_missing and world.demand.note(key):
        world.tasks.start(world.home(key), name="copy")
    return reply


def _copy_for(
    world: World, link: Link, scope: type[Scope], key: int, params: Params
) -> Home | None:
    """Return the copy of a home if it has the place of a call. The owner loads archived threads."""
    if not link.is_level:
        return None
    if not scope.holds_guild:
        return world.user_home(key)
    home = world.homes.get(key)
    if home is None or home.snapshot is None:
        return None
    channel_id = scope.channel_named(params)
    if channel_id and home.snapshot.channel(channel_id) is None:
        return None
    home.touched = world.clock.now()
    return home


def _check_bearer(operation: Operation, bearer: Bearer) -> None:
    """Refuse a Bearer token unless the operation names one of its scopes."""
    if not operation.oauth:
        raise Refused(UNAUTHORIZED)
    if operation.oauth != ANY_SCOPE and operation.oauth not in bearer.scopes:
        raise Refused(MISSING_SCOPE)


async def count(world: World, operation: Operation, who: Principal, params: Params) -> Limit | None:
    """Count a call of this process's home against its rate limit, without running it."""
    key = await operation.scope.place(world, who, params)
    return _count(world, operation, await _home(world, operation, key), who, params)


def _count(
    world: World, operation: Operation, home: Home, who: Principal, params: Params
) -> Limit | None:
    if operation.scope.token_in_path:
        who = operation.scope.counted_as(home, who, params)
    if home.key:
        major = int(params.get("channel_id") or home.key)
    else:
        major = "" if who.user_id else params.get("address", "")
    limit = count_call(world, home, operation.bucket, operation.rate, who, major)
    return None if operation.quiet else limit


async def _home(world: World, operation: Operation, key: int) -> Home:
    """Return the home of a call, loaded if necessary."""
    if not key:
        return world.nowhere
    home = world.homes.get(key)
    if home is None or home.n == UNCONFIRMED:
        home = await world.home(key) if operation.scope.holds_guild else world.user_home(key)
    home.touched = world.clock.now()
    return home


def _thread_named(scope: type[Scope], home: Home, params: Params) -> int:
    """Return the ID of a call's channel if it may be a thread, or else 0."""
    snapshot = home.snapshot
    if snapshot is None:
        return 0
    channel_id = scope.channel_named(params)
    return 0 if channel_id in snapshot.channels else channel_id


async def _check(here: Scope, operation: Operation, needs: int) -> None:
    """Check sanctions, and permissions beyond those that the operation always needs."""
    here.require(needs)
    if isinstance(here, InGuild):
        await enforce(here, operation)


async def _check_copy(
    world: World, operation: Operation, key: int, who: Principal, params: Params, needs: int
) -> None:
    """Check a call whose home belongs to another process, on this process's copy of the home.

    The owner checks again. This check only avoids storing files for a call without a chance.
    """
    home = await _home(world, operation, key)
    thread_id = _thread_named(operation.scope, home, params)
    if thread_id and home.snapshot is not None and home.snapshot.thread(thread_id) is None:
        # This check must not change the copy, so it looks at a home of its own.
        snapshot, home = home.snapshot, Home(world, key)
        home.snapshot = await world.threads.including(snapshot, [thread_id])
    _enter(world, operation, home, who, params).require(needs)


def _enter(world: World, operation: Operation, home: Home, who: Principal, params: Params) -> Scope:
    """Return the scope that the operation acts on; raise `Refused` if the caller may not."""
    here: Scope = operation.scope(world, home, who, params)
    here.admit()
    if operation.needs:
        here.require(operation.needs)
    return here


async def _run_locked(
    world: World,
    operation: Operation,
    home: Home,
    who: Principal,
    params: Params,
    sent: Sent,
    here: Scope | None,
) -> object:
    """Run an operation under its home's lock, then apply its effect on people in voice."""
    busy = home.busy
    busy.calls += 1
    try:
        async with busy.turn:
            n = home.n
            try:
                return await _run(world, operation, home, who, params, sent, here)
            finally:
                if home.n != n:
                    settle(world, home)
    finally:
        busy.calls -= 1
        home.rest()


async def _run(
    world: World,
    operation: Operation,
    home: Home,
    who: Principal,
    params: Params,
    sent: Sent,
    here: Scope | None,
) -> object:
    if here is None or here.home is not home or here.n != home.n:
        here = _enter(world, operation, home, who, params)
    if isinstance(here, InGuild):
        await enforce(here, operation, sent.body)
        # The first check can wait for SQL, and a ban can commit meanwhile. The second is cached.
        if here.n != home.n:
            here = cast("InGuild", _enter(world, operation, home, who, params))
            await enforce(here, operation, sent.body)
    here.reason = sent.reason
    here.uploads = sent.uploads
    refuse_deferred(operation.name, sent.body)
    more: dict[str, object] = {name: params[name] for name in operation.parameters}
    if operation.body is not None:
        more["body"] = sent.body
    if operation.query is not None:
        more["query"] = sent.query
    with world.calls:
        try:
            return await operation.verb(here, **more)
        except Refused:
            await here.rollback.run()
            raise
