"""The dispatcher: every call enters here once, and is checked in the same order."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any, cast

from msgspec import Struct

from hearth.core.errors import MISSING_SCOPE, UNAUTHORIZED, ApiError
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import (
    ANY_SCOPE,
    BearerGrant,
    Created,
    Operation,
    OperationResult,
    Principal,
)
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.ports.workers import LeaderChangedError, RpcClient
from hearth.core.rate_limits import RateLimitStatus
from hearth.core.unsupported_params import reject_unsupported_params
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.moderation.sanctions import enforce_sanctions
from hearth.runtime.rate_limits import count_call
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, Params, Scope
from hearth.runtime.state.activity import WRITE_METHODS
from hearth.runtime.voice import reconcile_voice_states


class RequestContent(Struct, gc=False, kw_only=True):
    """The content of a request: decoded forms, the audit log reason and stored files."""

    body: Any = None
    query: Struct | None = None
    reason: str | None = None
    uploads: Sequence[Upload] = ()


PermissionCheck = Callable[[int], Awaitable[None]]
"""Raise a refusal unless the caller may make this call and has the given permissions."""

RequestReader = Callable[[PermissionCheck], Awaitable[RequestContent]]
"""Read a request. A reader awaits the check before it stores the first file."""


async def dispatch(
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
    """Run `operation` for `caller`, in this process or in the one that owns the aggregate.

    The steps are: find the aggregate, count the rate limit, check access and permissions, read the
    request, take the aggregate's lock if the operation commits, check sanctions, run the operation.
    The first step that fails raises `ApiError`, so callers without access learn nothing about
    forms. `params` are the parameters of the path by name.

    Doors pass `read`; calls from inside pass decoded forms. The request is read before the lock is
    taken, so a slow upload delays nobody. If the aggregate changes meanwhile, access and
    permissions are checked again.
    """
    if caller.bearer is not None:
        _check_bearer(operation, caller.bearer)
    scope_type: type[Scope] = operation.scope
    content = RequestContent(body=body, query=query, reason=reason, uploads=uploads)
    try:
        aggregate_id = await scope_type.locate(runtime, caller, params)
    except ApiError as exc:
        exc.rate_limit = count_call(
            runtime, runtime.null_aggregate, operation.bucket, operation.rate, caller, 0
        )
        raise
    leader = runtime.placement.leader_for(aggregate_id)
    if leader is not None:
        if read is not None:
            try:
                content = await read(
                    partial(_check_on_replica, runtime, operation, aggregate_id, caller, params)
                )
            except ApiError as exc:
                exc.rate_limit = await leader.count(operation.name, caller, dict(params))
                raise
        if operation.anywhere:
            return await _read_on_replica(
                runtime, leader, operation, aggregate_id, caller, params, content
            )
        return await _forward(leader, operation, caller, params, content)
    if caller.kind == "user" and operation.method in WRITE_METHODS:
        runtime.activity.record(caller.user_id)
    aggregate = await _load_aggregate(runtime, operation, aggregate_id)
    limit = _charge(runtime, operation, aggregate, caller, params)
    try:
        scope: Scope | None = None
        if thread_id := _target_thread_id(scope_type, aggregate, params):
            await runtime.archived_threads.load(aggregate, thread_id)
        if read is not None:
            scope = _authorize(runtime, operation, aggregate, caller, params)
            content = await read(partial(_check_permissions, scope, operation))
            # An aggregate can leave memory during a long upload.
            aggregate = await _load_aggregate(runtime, operation, aggregate_id)
            if thread_id:
                await runtime.archived_threads.load(aggregate, thread_id)
        if operation.commits and aggregate_id:
            value = await _run_locked(runtime, operation, aggregate, caller, params, content, scope)
        else:
            value = await _run(runtime, operation, aggregate, caller, params, content, scope)
    except ApiError as exc:
        exc.rate_limit = limit
        raise
    return OperationResult(value, limit, isinstance(value, Created))


def _forward(
    leader: RpcClient,
    operation: Operation,
    caller: Principal,
    params: Params,
    content: RequestContent,
) -> Awaitable[OperationResult]:
    return leader.call(
        operation.name,
        caller,
        dict(params),
        content.body,
        content.query,
        content.reason,
        content.uploads,
    )


async def _read_on_replica(
    runtime: Runtime,
    leader: RpcClient,
    operation: Operation,
    aggregate_id: int,
    caller: Principal,
    params: Params,
    content: RequestContent,
) -> OperationResult:
    """Run a call that changes nothing on this process's copy, or in the owner if there is none.

    The owner counts the call first. Its answer follows all earlier commits, so the copy then has
    every change that was acknowledged before the call began, such as a ban.
    """
    if _usable_replica(runtime, leader, operation.scope, aggregate_id, params) is not None:
        limit = await leader.count(operation.name, caller, dict(params))
        aggregate = _usable_replica(runtime, leader, operation.scope, aggregate_id, params)
        if aggregate is not None and aggregate.version != UNCONFIRMED:
            try:
                return OperationResult(
                    await _run(runtime, operation, aggregate, caller, params, content, None), limit
                )
            except (LeaderChangedError, DatabaseUnavailableError):
                pass  # The owner may still reach the database.
            except ApiError as exc:
                exc.rate_limit = limit
                raise
    result = await _forward(leader, operation, caller, params, content)
    # Only calls that succeed count, so that strangers cannot fill the memory.
    is_missing = (
        operation.scope.has_snapshot and leader.is_synced and aggregate_id not in runtime.aggregates
    )
    if is_missing and runtime.replica_demand.record_read(aggregate_id):
        runtime.tasks.start(runtime.load_aggregate(aggregate_id), name="copy")
    return result


def _usable_replica(
    runtime: Runtime, leader: RpcClient, scope_type: type[Scope], aggregate_id: int, params: Params
) -> Aggregate | None:
    """Return the copy of an aggregate if it has the place of a call.

    The owner loads archived threads.
    """
    if not leader.is_synced:
        return None
    if not scope_type.has_snapshot:
        return runtime.user_aggregate(aggregate_id)
    aggregate = runtime.aggregates.get(aggregate_id)
    if aggregate is None or aggregate.snapshot is None:
        return None
    channel_id = scope_type.target_channel_id(params)
    if channel_id and aggregate.snapshot.channel(channel_id) is None:
        return None
    aggregate.used_at = runtime.clock.now()
    return aggregate


def _check_bearer(operation: Operation, bearer: BearerGrant) -> None:
    """Refuse a Bearer token unless the operation names one of its scopes."""
    if not operation.oauth:
        raise ApiError(UNAUTHORIZED)
    if operation.oauth != ANY_SCOPE and operation.oauth not in bearer.scopes:
        raise ApiError(MISSING_SCOPE)


async def charge_rate_limit(
    runtime: Runtime, operation: Operation, caller: Principal, params: Params
) -> RateLimitStatus | None:
    """Count a call of this process's aggregate against its rate limit, without running it."""
    aggregate_id = await operation.scope.locate(runtime, caller, params)
    return _charge(
        runtime, operation, await _load_aggregate(runtime, operation, aggregate_id), caller, params
    )


def _charge(
    runtime: Runtime, operation: Operation, aggregate: Aggregate, caller: Principal, params: Params
) -> RateLimitStatus | None:
    if operation.scope.token_in_path:
        caller = operation.scope.rate_limit_principal(aggregate, caller, params)
    if aggregate.id:
        major = int(params.get("channel_id") or aggregate.id)
    else:
        major = "" if caller.user_id else params.get("address", "")
    limit = count_call(runtime, aggregate, operation.bucket, operation.rate, caller, major)
    return None if operation.quiet else limit


async def _load_aggregate(runtime: Runtime, operation: Operation, aggregate_id: int) -> Aggregate:
    """Return the aggregate of a call, loaded if necessary."""
    if not aggregate_id:
        return runtime.null_aggregate
    aggregate = runtime.aggregates.get(aggregate_id)
    if aggregate is None or aggregate.version == UNCONFIRMED:
        aggregate = (
            await runtime.load_aggregate(aggregate_id)
            if operation.scope.has_snapshot
            else runtime.user_aggregate(aggregate_id)
        )
    aggregate.used_at = runtime.clock.now()
    return aggregate


def _target_thread_id(scope_type: type[Scope], aggregate: Aggregate, params: Params) -> int:
    """Return the ID of a call's channel if it may be a thread, or else 0."""
    snapshot = aggregate.snapshot
    if snapshot is None:
        return 0
    channel_id = scope_type.target_channel_id(params)
    return 0 if channel_id in snapshot.channels else channel_id


async def _check_permissions(scope: Scope, operation: Operation, needs: int) -> None:
    """Check sanctions, and permissions beyond those that the operation always needs."""
    scope.require(needs)
    if isinstance(scope, GuildScope):
        await enforce_sanctions(scope, operation)


async def _check_on_replica(
    runtime: Runtime,
    operation: Operation,
    aggregate_id: int,
    caller: Principal,
    params: Params,
    needs: int,
) -> None:
    """Check a call whose aggregate belongs to another process, on this process's copy of the
    aggregate.

    The owner checks again. This check only avoids storing files for a call without a chance.
    """
    aggregate = await _load_aggregate(runtime, operation, aggregate_id)
    thread_id = _target_thread_id(operation.scope, aggregate, params)
    if (
        thread_id
        and aggregate.snapshot is not None
        and aggregate.snapshot.thread(thread_id) is None
    ):
        # This check must not change the copy, so it looks at an aggregate of its own.
        snapshot, aggregate = aggregate.snapshot, Aggregate(runtime, aggregate_id)
        aggregate.snapshot = await runtime.archived_threads.extend_snapshot(snapshot, [thread_id])
    _authorize(runtime, operation, aggregate, caller, params).require(needs)


def _authorize(
    runtime: Runtime, operation: Operation, aggregate: Aggregate, caller: Principal, params: Params
) -> Scope:
    """Return the scope that the operation acts on; raise `ApiError` if the caller may not."""
    scope: Scope = operation.scope(runtime, aggregate, caller, params)
    scope.authorize()
    if operation.needs:
        scope.require(operation.needs)
    return scope


async def _run_locked(
    runtime: Runtime,
    operation: Operation,
    aggregate: Aggregate,
    caller: Principal,
    params: Params,
    content: RequestContent,
    scope: Scope | None,
) -> object:
    """Run an operation under its aggregate's lock, then apply its effect on people in voice."""
    state = aggregate.call_state
    state.calls += 1
    try:
        async with state.lock:
            version = aggregate.version
            try:
                return await _run(runtime, operation, aggregate, caller, params, content, scope)
            finally:
                if aggregate.version != version:
                    reconcile_voice_states(runtime, aggregate)
    finally:
        state.calls -= 1
        aggregate.release_if_idle()


async def _run(
    runtime: Runtime,
    operation: Operation,
    aggregate: Aggregate,
    caller: Principal,
    params: Params,
    content: RequestContent,
    scope: Scope | None,
) -> object:
    if scope is None or scope.aggregate is not aggregate or scope.version != aggregate.version:
        scope = _authorize(runtime, operation, aggregate, caller, params)
    if isinstance(scope, GuildScope):
        await enforce_sanctions(scope, operation, content.body)
        # The first check can wait for SQL, and a ban can commit meanwhile. The second is cached.
        if scope.version != aggregate.version:
            scope = cast("GuildScope", _authorize(runtime, operation, aggregate, caller, params))
            await enforce_sanctions(scope, operation, content.body)
    scope.reason = content.reason
    scope.uploads = content.uploads
    reject_unsupported_params(operation.name, content.body)
    kwargs: dict[str, object] = {name: params[name] for name in operation.parameters}
    if operation.body is not None:
        kwargs["body"] = content.body
    if operation.query is not None:
        kwargs["query"] = content.query
    with runtime.load:
        try:
            return await operation.handler(scope, **kwargs)
        except ApiError:
            await scope.rollback.run()
            raise
