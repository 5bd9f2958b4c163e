"""The dispatcher: the single entry point for running an operation.

REST requests, gateway commands, admin commands and background jobs all pass through it, so every
operation gets the same checks in the same order:

1. Locate the aggregate (guild, DM or user) that the call belongs to.
2. Charge the caller's rate limit.
3. Authorize the caller. This precedes validation, so outsiders learn nothing from form errors.
4. Read the request. This precedes locking, so a slow upload blocks no other call.
5. Lock the aggregate if the operation commits, and authorize again if the aggregate has changed.
6. Enforce sanctions such as timeouts and blocks.
7. Reject a change that its client has abandoned, and answer a retry from its receipt.
8. Run the handler, and roll back its partial work if it raises `ApiError`.
9. If the handler has asked for slow work, do that without the lock, and go back to step 5.

These steps run in the aggregate's leader. Any other process reads the request and forwards it there
over RPC, unless the operation is a read that a worker can serve from its own replica.
"""

import asyncio
import zlib
from collections.abc import Awaitable, Callable, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any, TypeVar, cast

from msgspec import Raw, Struct

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_SCOPE,
    SHUTTING_DOWN,
    UNAUTHORIZED,
    ApiError,
    rate_limited,
)
from hearth.core.guilds.partial import PARTIAL_READS
from hearth.core.idempotency import CHANGE_PARAM
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import (
    ANY_SCOPE,
    BearerGrant,
    Created,
    Handler,
    Operation,
    OperationResult,
    PageWithGaps,
    Principal,
    operation_of,
)
from hearth.core.outbox import BATCH_PARAM
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.ports.workers import LeaderChangedError, RpcClient
from hearth.core.rate_limits import RateLimitStatus
from hearth.core.unsupported_params import reject_unsupported_params
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.idempotency import run_once
from hearth.runtime.moderation.sanctions import enforce_sanctions
from hearth.runtime.overload import is_sheddable
from hearth.runtime.rate_limits import count_call
from hearth.runtime.results import decode_value
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import LOCATION_PARAM, GuildScope, Params, Scope
from hearth.runtime.state.activity import WRITE_METHODS
from hearth.runtime.voice import load_voice_bots, reconcile_voice_states
from hearth.util.fair_queue import on_behalf_of, share_loop
from hearth.util.outside_lock import MAX_RESTARTS, Attempts, Restart, forbid_restart, holding

T = TypeVar("T")

ADMISSION_PARAM = "needs_admission"
"""Marks a forwarded call as a client's request, rather than a step of a running operation."""

PEER_TIMEOUT_S = 2.0
"""How long `dispatch_to_available` waits for each leader."""


class RequestContent(Struct, gc=False, kw_only=True):
    """A decoded request: its body, query, audit log reason and uploaded files."""

    body: Any = None
    query: Struct | None = None
    reason: str | None = None
    uploads: Sequence[Upload] = ()


PermissionCheck = Callable[[int], Awaitable[Scope]]
"""Raises `ApiError` unless the caller may still make the call and has the given permission bits."""

RequestReader = Callable[[PermissionCheck], Awaitable[RequestContent]]
"""Reads a request from the network. It must await the check before and while it stores files."""


class _Call(Struct, gc=False):
    """One invocation of an operation, as it passes through the steps."""

    runtime: Runtime
    operation: Operation
    caller: Principal
    params: Params
    aggregate_id: int
    content: RequestContent
    needs_admission: bool = False


async def dispatch(
    runtime: Runtime,
    handler: Handler[T],
    caller: Principal,
    params: Params,
    body: Any = None,
    query: Struct | None = None,
    reason: str | None = None,
    uploads: Sequence[Upload] = (),
) -> T:
    """Run a handler's operation in the process that leads it, and return the handler's result."""
    operation = operation_of(handler)
    result = await dispatch_operation(
        runtime, operation, caller, params, body, query, reason, uploads
    )
    return result.value


async def dispatch_operation(
    runtime: Runtime,
    operation: Operation,
    caller: Principal,
    params: Params,
    body: Any = None,
    query: Struct | None = None,
    reason: str | None = None,
    uploads: Sequence[Upload] = (),
    *,
    read: RequestReader | None = None,
) -> OperationResult:
    """Run `operation` on behalf of `caller`. The first failed check raises `ApiError`.

    `params` holds the path parameters. Internal callers pass a decoded `body` and `query`. The
    HTTP server passes `read` instead, which defers reading the request until it is needed. It may
    get the result as encoded JSON. Internal callers always get the handler's return type.
    """
    forbid_restart()  # Of a handler that makes this call.
    if caller.bearer is not None:
        _check_oauth_scope(operation, caller.bearer)
    if caller.guest and not operation.guests:
        raise ApiError(MISSING_ACCESS, {"reason": "guest"})
    try:
        try:
            aggregate_id = await operation.scope.locate(runtime, caller, params)
        except DatabaseUnavailableError:
            # The worker with the caller's session knows the guilds of their channels.
            ask_peers = runtime.tokens.ask_peers
            if not (ask_peers and caller.token and await ask_peers(caller.user_id, caller.token)):
                raise
            aggregate_id = await operation.scope.locate(runtime, caller, params)
    except ApiError as exc:
        # Requests for unknown IDs are rate limited too.
        exc.rate_limit = count_call(
            runtime, runtime.null_aggregate, operation.bucket, operation.rate, caller, 0
        )
        raise
    content = RequestContent(body=body, query=query, reason=reason, uploads=uploads)
    call = _Call(runtime, operation, caller, params, aggregate_id, content)
    with on_behalf_of(caller.user_id or params.get("address", 0), aggregate_id):
        if read is not None:
            await share_loop()
        return await _route(call, read)


async def _route(call: _Call, read: RequestReader | None) -> OperationResult:
    """Run a call here, or in the leader of its aggregate."""
    runtime, operation, aggregate_id = call.runtime, call.operation, call.aggregate_id
    if operation.any_leader:
        if runtime.is_leader:
            return await _dispatch_in_leader(call, read)
        aggregate_id = _spread(call)
    leader = runtime.placement.leader_for(aggregate_id)
    if leader is not None:
        result = await _dispatch_in_worker(call, leader, aggregate_id, read)
        if read is None and isinstance(result.value, Raw):
            result.value = decode_value(operation, result.value)
        return result
    running, partition = runtime.partitions.calls, partition_of(aggregate_id)
    running[partition] += 1
    try:
        return await _dispatch_in_leader(call, read)
    finally:
        running[partition] -= 1


async def dispatch_request(
    runtime: Runtime,
    operation: Operation,
    caller: Principal,
    params: Params,
    *content: Any,
    read: RequestReader | None = None,
) -> OperationResult:
    """Dispatch a client's HTTP request, which an overloaded process may shed."""
    if not is_sheddable(operation):
        return await dispatch_operation(runtime, operation, caller, params, *content, read=read)
    shedder = runtime.shedder
    if not await shedder.admit(operation):
        return OperationResult(None)
    if read is not None:
        read = partial(_read_uncounted, runtime, read)
    shedder.running += 1
    try:
        return await dispatch_operation(runtime, operation, caller, params, *content, read=read)
    finally:
        shedder.running -= 1


async def _read_uncounted(
    runtime: Runtime, read: RequestReader, check: PermissionCheck
) -> RequestContent:
    """Keep slow uploads from taking the place of other calls."""
    runtime.shedder.running -= 1
    try:
        return await read(check)
    finally:
        runtime.shedder.running += 1


async def dispatch_to_all(
    runtime: Runtime, handler: Handler[T], caller: Principal, params: Params, body: Any = None
) -> list[T]:
    """Run an internal `any_leader` operation in every leader, and return their values.

    If one fails, its error is raised after all have finished. A partition that moves meanwhile can
    be seen twice or not at all.
    """
    operation = operation_of(handler)
    assert operation.any_leader
    call = _Call(runtime, operation, caller, params, 0, RequestContent(body=body))
    calls = [
        _dispatch_in_leader(call, None) if leader is None else _forward(call, leader)
        for leader in runtime.placement.leaders()
    ]
    values: list[T] = []
    for result in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result
        values.append(result.value)
    return values


async def dispatch_to_available(
    runtime: Runtime, handler: Handler[T], caller: Principal, params: Params, body: Any = None
) -> list[T]:
    """Like `dispatch_to_all`, but omit other leaders that are down or slow."""
    operation = operation_of(handler)
    assert operation.any_leader
    call = _Call(runtime, operation, caller, params, 0, RequestContent(body=body))

    async def ask(leader: RpcClient | None) -> OperationResult | None:
        if leader is None:
            return await _dispatch_in_leader(call, None)
        with suppress(ApiError, TimeoutError):
            return await asyncio.wait_for(_forward(call, leader), PEER_TIMEOUT_S)
        return None

    results = await asyncio.gather(*map(ask, runtime.placement.leaders()))
    return [result.value for result in results if result is not None]


async def charge_rate_limit(
    runtime: Runtime, operation: Operation, caller: Principal, params: Params
) -> RateLimitStatus | None:
    """Charge a call that a worker has served or rejected itself. Rate limits live in the leader."""
    aggregate_id = await operation.scope.locate(runtime, caller, params)
    call = _Call(runtime, operation, caller, params, aggregate_id, RequestContent())
    return _charge(call, await _load_aggregate(call))


async def authorize_upload(
    runtime: Runtime, handler: Handler[T], caller: Principal, params: Params
) -> Scope:
    """Raise unless the caller could repeat the call that has announced an upload."""
    operation = operation_of(handler)
    aggregate_id = await operation.scope.locate(runtime, caller, params)
    call = _Call(runtime, operation, caller, params, aggregate_id, RequestContent())
    return await _check_upload(call, operation.needs)


# In the leader


async def _dispatch_in_leader(call: _Call, read: RequestReader | None) -> OperationResult:
    runtime, operation = call.runtime, call.operation
    if call.caller.kind == "user" and operation.method in WRITE_METHODS:
        runtime.activity.record(call.caller.user_id)
    aggregate = await _load_aggregate(call)
    rate_limit = _charge(call, aggregate)
    try:
        thread_id = _target_thread_id(call, aggregate)
        if thread_id:
            await runtime.archived_threads.load(aggregate, thread_id)
        scope = None
        if read is not None:
            scope = _authorize(call, aggregate)
            call.content = await read(partial(_check_upload, call))
            aggregate = await _reload(call, thread_id)
        if operation.commits and call.aggregate_id:
            value = await _run_attempts(call, aggregate, scope, thread_id)
        else:
            value = await _run(call, aggregate, scope)
    except ApiError as exc:
        exc.rate_limit = rate_limit
        raise
    return _wrap_result(value, rate_limit)


async def _reload(call: _Call, thread_id: int) -> Aggregate:
    """Return the aggregate after a long wait, in which it or the thread may have been evicted."""
    aggregate = await _load_aggregate(call)
    if thread_id:
        await call.runtime.archived_threads.load(aggregate, thread_id)
    return aggregate


def _wrap_result(value: object, rate_limit: RateLimitStatus | None) -> OperationResult:
    gaps = value.gaps if isinstance(value, PageWithGaps) else ""
    return OperationResult(value, rate_limit, isinstance(value, Created), gaps)


def _charge(call: _Call, aggregate: Aggregate) -> RateLimitStatus | None:
    operation, caller, params = call.operation, call.caller, call.params
    if operation.scope.token_in_path:
        caller = operation.scope.rate_limit_principal(call.runtime, aggregate, caller, params)
    # As on Discord, each value of the "major parameter" has a separate limit.
    if operation.per_session:
        major = caller.token.hex()
    elif aggregate.id:
        major = int(params.get("channel_id") or aggregate.id)
    elif caller.user_id:
        major = ""
    else:
        major = params.get("address", "")
    status = count_call(call.runtime, aggregate, operation.bucket, operation.rate, caller, major)
    return None if operation.quiet else status


def _needs_batch_lock(call: _Call) -> bool:
    # All batches of an interrupted change resume at once, and would fill the lock's queue. A first
    # attempt is already covered by the call that waits for it.
    is_resumed_batch = BATCH_PARAM in call.params and bool(call.params.get("is_retry"))
    return call.operation.releases_lock or is_resumed_batch


async def _run_attempts(
    call: _Call, aggregate: Aggregate, scope: Scope | None, thread_id: int
) -> object:
    """Run a handler under the lock, and again after each wait that it moves `outside_lock`."""
    if aggregate.snapshot is None:  # A user's lock guards only their own changes.
        return await _run_locked(call, aggregate, scope)
    attempts = Attempts(call.operation.name)
    try:
        while True:
            try:
                with holding(attempts):
                    return await _run_locked(call, aggregate, scope)
            except Restart as restart:
                if attempts.number >= MAX_RESTARTS:
                    raise rate_limited(retry_after=1) from None
                await attempts.prepare_next(restart)
            aggregate, scope = await _reload(call, thread_id), None
    finally:
        attempts.outcomes.clear()  # Tasks that the handler has started keep its context.


async def _run_locked(call: _Call, aggregate: Aggregate, scope: Scope | None) -> object:
    state = aggregate.call_state
    state.calls += 1  # Keeps the lock from being discarded while calls are queued on it.
    try:
        batch_lock = state.batch_lock if _needs_batch_lock(call) else nullcontext()
        # Gateway commands and internal calls keep their order: a disconnect must follow its join.
        is_request = call.caller.user_id and call.operation.op is None and call.operation.path
        async with batch_lock, state.locked_in_turn() if is_request else state.lock:
            if aggregate.snapshot is not None and aggregate.snapshot.voice_states:
                await load_voice_bots(call.runtime, aggregate.snapshot)
            call.runtime.require_led(aggregate)
            if call.caller.token in call.runtime.tokens.revoked:  # Revoked while this call waited.
                raise ApiError(UNAUTHORIZED)
            version = aggregate.version
            try:
                if not call.runtime.has_peers:
                    return await _run(call, aggregate, scope)
                async with call.runtime.partitions.holding_lock(aggregate.id):
                    return await _run(call, aggregate, scope)
            finally:
                # Any commit can cost a member the permission to stay in a voice channel.
                if aggregate.version != version and call.runtime.leads(aggregate.id):
                    reconcile_voice_states(call.runtime, aggregate)
    finally:
        state.calls -= 1
        aggregate.release_if_idle()


# In a worker, or in the leader of other aggregates


def _spread(call: _Call) -> int:
    """Return a routing key that keeps each client, and so its rate limits, on one leader."""
    return call.caller.user_id or zlib.crc32(str(call.params.get("address", "")).encode())


async def _dispatch_in_worker(
    call: _Call, leader: RpcClient, routing_id: int, read: RequestReader | None
) -> OperationResult:
    if call.operation.scope.forwards_location:
        call.params = {**call.params, LOCATION_PARAM: call.aggregate_id}
    if read is not None:
        try:
            call.content = await read(partial(_check_upload, call))
        except ApiError as exc:
            exc.rate_limit = await leader.count(call.operation.name, call.caller, dict(call.params))
            raise
        except LeaderChangedError:
            # The body is partly read, so only the client can repeat the request.
            raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"}) from None
        call.needs_admission = not call.content.uploads  # A retry would upload them again.
    runtime, affinity = call.runtime, call.operation.affinity
    if (
        affinity is not None
        and len(runtime.placement.leaders()) > 1
        and (aggregate_id := await affinity(runtime, call.params, call.content.body))
    ):
        leader, routing_id = runtime.placement.leader_for(aggregate_id) or leader, aggregate_id
    if not (call.needs_admission and is_sheddable(call.operation)):
        return await _serve_or_forward(call, leader)
    with runtime.shedder.forwarding(runtime.placement, routing_id):
        return await _serve_or_forward(call, leader)


async def _serve_or_forward(call: _Call, leader: RpcClient) -> OperationResult:
    if not call.operation.anywhere or call.runtime.is_leader:
        return await _forward(call, leader)
    result = await _run_on_replica(call, leader)
    if result is None:
        result = await _forward(call, leader)
        # Only successful reads count, so outsiders cannot fill this worker's memory with replicas.
        _replicate_if_popular(call, leader)
    return result


def _forward(call: _Call, leader: RpcClient) -> Awaitable[OperationResult]:
    content = call.content
    return leader.call(
        call.operation.name,
        call.caller,
        {**call.params, ADMISSION_PARAM: 1} if call.needs_admission else dict(call.params),
        content.body,
        content.query,
        content.reason,
        content.uploads,
    )


async def _run_on_replica(call: _Call, leader: RpcClient) -> OperationResult | None:
    """Serve a read locally, or return None if the leader has to serve it."""
    if _usable_replica(call, leader) is None:
        return None
    # This round trip doubles as a read barrier. The response is ordered after all earlier commits,
    # so the replica then has every change acknowledged before the call, such as a ban.
    rate_limit = await leader.count(call.operation.name, call.caller, dict(call.params))
    replica = _usable_replica(call, leader)
    if replica is None or replica.version == UNCONFIRMED:
        return None
    try:
        return _wrap_result(await _run(call, replica, None), rate_limit)
    except (LeaderChangedError, DatabaseUnavailableError):
        return None  # The leader may still be able to reach the database.
    except ApiError as exc:
        exc.rate_limit = rate_limit
        raise


def _usable_replica(call: _Call, leader: RpcClient) -> Aggregate | None:
    runtime, scope_type = call.runtime, call.operation.scope
    if not leader.is_synced:
        return None
    if not scope_type.has_snapshot:
        return runtime.user_aggregate(call.aggregate_id)
    replica = runtime.aggregates.get(call.aggregate_id)
    if replica is None or replica.snapshot is None:
        return None
    if replica.snapshot.summary is not None and not (
        call.operation.name in PARTIAL_READS and call.caller.user_id in replica.snapshot.members
    ):
        return None  # The replica is partial, or can become so during the read.
    channel_id = scope_type.target_channel_id(call.params)
    if channel_id and replica.snapshot.channel(channel_id) is None:
        return None  # Possibly an archived thread, which only the leader can load.
    replica.used_at = runtime.clock.now()
    return replica


def _replicate_if_popular(call: _Call, leader: RpcClient) -> None:
    runtime, aggregate_id = call.runtime, call.aggregate_id
    if not call.operation.scope.has_snapshot or not leader.is_synced:
        return
    if aggregate_id not in runtime.aggregates and runtime.replica_demand.record_read(aggregate_id):
        runtime.tasks.start(runtime.load_aggregate(aggregate_id), name="load-replica")


# Shared steps


def _check_oauth_scope(operation: Operation, bearer: BearerGrant) -> None:
    if not operation.oauth:
        raise ApiError(UNAUTHORIZED)
    if operation.oauth != ANY_SCOPE and operation.oauth not in bearer.scopes:
        raise ApiError(MISSING_SCOPE)


async def _check_upload(call: _Call, permissions: int) -> Scope:
    """Check a caller's token, permissions and sanctions as they are now, in any process."""
    runtime, caller = call.runtime, call.caller
    tokens = runtime.tokens
    if caller.token and not tokens.is_cached(caller) and not await tokens.verify(caller):
        raise ApiError(UNAUTHORIZED)
    aggregate = await _load_aggregate(call)
    load_member = runtime.huge_guilds.load_member
    if load_member is not None and aggregate.snapshot is not None:
        aggregate = await load_member(aggregate.id, caller.user_id)
    snapshot = aggregate.snapshot
    thread_id = _target_thread_id(call, aggregate)
    if thread_id and snapshot is not None and snapshot.thread(thread_id) is None:
        # Only commits may change a replica, so load the thread into a throwaway aggregate.
        aggregate = Aggregate(runtime, call.aggregate_id)
        aggregate.snapshot = await runtime.archived_threads.extend_snapshot(snapshot, [thread_id])
    scope = _authorize(call, aggregate)
    scope.require(permissions)
    if isinstance(scope, GuildScope):
        # A partial replica can lack the members who answer for a bot or a webhook.
        is_partial = load_member is not None and scope.snapshot.summary is not None
        if caller.kind == "user" or not is_partial:
            await enforce_sanctions(scope, call.operation)
    return scope


async def _load_aggregate(call: _Call) -> Aggregate:
    runtime, aggregate_id = call.runtime, call.aggregate_id
    if not aggregate_id:
        return runtime.null_aggregate
    aggregate = runtime.aggregates.get(aggregate_id)
    if aggregate is None or aggregate.version == UNCONFIRMED:
        if call.operation.scope.has_snapshot:
            aggregate = await runtime.load_aggregate(aggregate_id)
        else:
            aggregate = runtime.user_aggregate(aggregate_id)
    aggregate.used_at = runtime.clock.now()
    return aggregate


def _target_thread_id(call: _Call, aggregate: Aggregate) -> int:
    """Return the call's channel ID if it could be a thread, or 0."""
    snapshot = aggregate.snapshot
    if snapshot is None:
        return 0
    channel_id = call.operation.scope.target_channel_id(call.params)
    return 0 if channel_id in snapshot.channels else channel_id


def _authorize(call: _Call, aggregate: Aggregate) -> Scope:
    """Return the handler's scope. Raise `ApiError` if the caller lacks access or permissions."""
    operation = call.operation
    scope: Scope = operation.scope(call.runtime, aggregate, call.caller, call.params)
    scope.authorize()
    if operation.needs:
        scope.require(operation.needs)
    return scope


async def _run(call: _Call, aggregate: Aggregate, scope: Scope | None) -> object:
    """Run the handler. An earlier `scope` is reused only if the aggregate has not changed."""
    operation, content = call.operation, call.content
    if scope is None or scope.aggregate is not aggregate or scope.version != aggregate.version:
        scope = _authorize(call, aggregate)
    if isinstance(scope, GuildScope):
        await enforce_sanctions(scope, operation, content.body)
        # A ban can commit while that check waits for SQL. The second check hits the cache.
        if scope.version != aggregate.version:
            scope = cast("GuildScope", _authorize(call, aggregate))
            await enforce_sanctions(scope, operation, content.body)
    reject_unsupported_params(operation.name, content.body)
    if CHANGE_PARAM in call.params:
        call.runtime.abandoned_changes.admit(call.caller.user_id, str(call.params[CHANGE_PARAM]))

    scope.reason = content.reason
    scope.uploads = content.uploads
    arguments: dict[str, object] = {name: call.params[name] for name in operation.parameters}
    if operation.body is not None:
        arguments["body"] = content.body
    if operation.query is not None:
        arguments["query"] = content.query
    with call.runtime.load.track_call():
        try:
            if operation.retry is None:
                return await operation.handler(scope, **arguments)
            run = partial(operation.handler, scope, **arguments)
            return await run_once(scope, operation, operation.retry, content.body, run)
        except (ApiError, Restart):
            await scope.rollback.run()
            raise
