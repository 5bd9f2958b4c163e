"""Runs a handler at most once per idempotency key, and answers the retries."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import msgspec
from msgspec.structs import replace

from hearth.core.encryption import keyed_hash
from hearth.core.errors import ALREADY_DONE, KEY_REUSED, OUTCOME_UNKNOWN, STORAGE_FULL, ApiError
from hearth.core.idempotency import (
    KEY_PARAM,
    NO_REPLAY_PARAM,
    RECEIPT_TTL_MS,
    Action,
    Creation,
    Receipt,
)
from hearth.core.messages.log import NONCE_TTL_MS
from hearth.core.operations import Operation
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.receipts import PendingReceipt, pending_receipt
from hearth.runtime.results import decode_value
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope

PRUNE_BATCH = 500

ACTION_REPLAY_MS = 600_000
"""A later retry of an action may be meant as a new one, so it must not look like a success."""


async def run_once(
    scope: Scope,
    operation: Operation,
    policy: Creation | Action,
    body: Any,
    run: Callable[[], Awaitable[object]],
) -> object:
    """Return the result of `run`, or that of an earlier request with the same key."""
    receipt = _build_receipt(scope, operation, policy, body)
    if receipt is None:
        return await run()
    inflight = await claim_key(scope.aggregate, receipt.hash)
    try:
        earlier = await _find_earlier(scope, receipt)
        if earlier is None:
            return await _run_first(scope, operation, PendingReceipt(policy, receipt), run)
    finally:
        inflight.pop(receipt.hash).set_result(None)
    _reauthorize(scope, operation)
    if earlier.fingerprint != receipt.fingerprint:
        raise ApiError(KEY_REUSED)
    if earlier.result is None:
        raise ApiError(OUTCOME_UNKNOWN)
    check_replay(scope)
    if isinstance(policy, Creation):
        return await _read_created(scope, policy, earlier.result, body)
    if not earlier.result or receipt.at_ms - earlier.at_ms > ACTION_REPLAY_MS:
        raise ApiError(ALREADY_DONE)
    return decode_value(operation, msgspec.Raw(earlier.result))


def check_replay(scope: Scope) -> None:
    """Raise if the caller doesn't accept the result of an earlier request."""
    if NO_REPLAY_PARAM in scope.params:
        raise ApiError(ALREADY_DONE)


async def claim_key(aggregate: Aggregate, key: bytes) -> dict[bytes, asyncio.Future[None]]:
    """Wait for the other requests with a key. The caller must pop and resolve the key's future."""
    while (pending := aggregate.call_state.inflight.get(key)) is not None:
        await asyncio.wait([pending])
    # Look this up only now: the aggregate may have replaced its call state during the wait.
    inflight = aggregate.call_state.inflight
    inflight[key] = asyncio.get_running_loop().create_future()
    return inflight


async def prune_receipts(runtime: Runtime) -> None:
    """Delete the expired receipts in batches, so that other writes get their turn."""
    before_ms = runtime.expiry_clock.now_ms() - RECEIPT_TTL_MS
    while await runtime.metadata.delete_receipts(before_ms, PRUNE_BATCH) == PRUNE_BATCH:
        await runtime.load.yield_if_due(low_priority=True)


def _build_receipt(
    scope: Scope, operation: Operation, policy: Creation | Action, body: Any
) -> Receipt | None:
    nonce = None if policy.nonce is None else policy.nonce(body)
    key = nonce or scope.params.get(KEY_PARAM)
    if not key:
        return None
    if policy.applies is not None and not policy.applies(scope.params, body):
        return None
    identity = [scope.caller.user_id, operation.path.format_map(scope.params), key]
    content = None if nonce else body
    if content is not None and policy.varying:
        content = replace(content, **dict.fromkeys(policy.varying))
    return Receipt(
        hash=_hash(scope, identity)[:16],
        # The key is never stored, so nobody can test guesses of a password in the body.
        fingerprint=_hash(scope, [key, content])[:8],
        at_ms=scope.runtime.wall_ms(),
    )


def _hash(scope: Scope, value: object) -> bytes:
    encoded = msgspec.json.encode(value, order="deterministic")
    return keyed_hash(scope.runtime.settings.key, "receipt", encoded)


async def _find_earlier(scope: Scope, receipt: Receipt) -> Receipt | None:
    earlier = await scope.runtime.metadata.receipt(receipt.hash)
    if earlier is None or KEY_PARAM in scope.params:
        return earlier
    # Without the header, a client may use its nonce again.
    if receipt.at_ms - earlier.at_ms >= NONCE_TTL_MS:
        await scope.runtime.write([], [earlier])
        return None
    return earlier


def _reauthorize(scope: Scope, operation: Operation) -> None:
    """Check the caller's access again, because a ban can commit during any wait."""
    if scope.version != scope.aggregate.version:
        scope.authorize()
        scope.require(operation.needs)


async def _run_first(
    scope: Scope,
    operation: Operation,
    pending: PendingReceipt,
    run: Callable[[], Awaitable[object]],
) -> object:
    runtime = scope.runtime
    policy = pending.policy
    token = pending_receipt.set(pending)
    try:
        if isinstance(policy, Action) and not operation.commits:
            await _store_ahead(runtime)
        _reauthorize(scope, operation)
        value = await run()
    except ApiError as error:
        # A rejected action has no effect, so its key stays usable.
        if isinstance(policy, Action) and not pending.is_open and error.error.status < 500:
            with suppress(ApiError):
                await runtime.write([], [pending.receipt])
        pending.is_open = False
        raise
    finally:
        pending_receipt.reset(token)
    # Background tasks inherit the context. A canceled call skips this, because its commit goes on.
    pending.is_open = False
    if isinstance(policy, Action):
        result = ""
        if value is None or policy.stores_response:
            result = msgspec.json.encode(value).decode()
        with suppress(ApiError):  # The action has succeeded, even if the disk is full now.
            await runtime.write([replace(pending.receipt, result=result)])
    return value


async def _store_ahead(runtime: Runtime) -> None:
    """Store the pending receipt alone, for an effect in the log, in memory or in another leader."""
    try:
        await runtime.write([])
    except ApiError as error:
        # Deletions and the console must work on a full disk.
        if error.error is not STORAGE_FULL:
            raise


async def _read_created(scope: Scope, policy: Creation, id: str, body: Any) -> object:
    try:
        value = await policy.read(scope, id, body)
    except ApiError as error:
        if error.error.status in (403, 404):
            raise ApiError(ALREADY_DONE) from None
        raise
    if value is None:
        raise ApiError(ALREADY_DONE)
    return value
