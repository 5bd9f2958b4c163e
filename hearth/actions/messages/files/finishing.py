"""Finishes an upload once, in a task that outlives its request.

Storing a file in a bucket can take minutes. The task holds a lease in the memory of the sender's
leader, so that a retry in any process waits for its result. After a crash, the lease is gone or
expires, and the next request starts another task.
"""

import asyncio
import math
import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.files.pending_uploads import require_access, require_pending_upload
from hearth.core.errors import INTERNAL, SHUTTING_DOWN, ApiError, ErrorRow
from hearth.core.messages.files.attachments import PendingUpload
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import StorageError
from hearth.runtime.dispatch import dispatch
from hearth.runtime.rpc import pack_error, unpack_error
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope
from hearth.runtime.state.files import UploadLease

LEASE_S = 10.0
RENEWAL_INTERVAL_S = 2.0
POLL_INTERVAL_S = 0.2

Work = Callable[[], Awaitable[object]]


class LeaseRequest(Struct):
    """Takes, renews or ends a lease. Without a `holder`, it only reads."""

    holder: str = ""
    has_ended: bool = False
    error: ErrorRow | None = None


class LeaseStatus(Struct):
    """The task that is finishing an upload. If there is none, the error of the last one."""

    holder: str = ""
    error: ErrorRow | None = None


@operation()
async def lease_upload(
    scope: SystemUserScope, upload_filename: str, body: LeaseRequest
) -> LeaseStatus:
    """Decide which task finishes an upload, and keep its error for the requests that wait."""
    leases = scope.runtime.files.upload_leases
    now = scope.runtime.clock.now()
    for name in [name for name, lease in leases.items() if lease.expires_at <= now]:
        del leases[name]
    lease = leases.get(upload_filename, UploadLease("", now))
    if body.holder and lease.holder in ("", body.holder):
        lease = UploadLease("" if body.has_ended else body.holder, now + LEASE_S, body.error)
        leases[upload_filename] = lease
    return LeaseStatus(lease.holder, lease.error)


# On a crash: only state in memory is lost.
async def _request_lease(
    runtime: Runtime, upload: PendingUpload, request: LeaseRequest
) -> LeaseStatus:
    params = {"user_id": upload.user_id, "upload_filename": upload.name}
    return await dispatch(runtime, lease_upload, SYSTEM, params, request)


async def is_finishing(runtime: Runtime, upload: PendingUpload) -> bool:
    """Return whether any process is finishing an upload."""
    return bool((await _request_lease(runtime, upload, LeaseRequest())).holder)


async def wait_for_finish(runtime: Runtime, upload: PendingUpload, wait_s: float) -> None:
    """Wait up to `wait_s` for the task that is finishing an upload, and raise its error."""
    now = asyncio.get_running_loop().time
    deadline = now() + wait_s
    while (status := await _request_lease(runtime, upload, LeaseRequest())).holder:
        if now() >= deadline:
            return
        await asyncio.sleep(POLL_INTERVAL_S)
    if status.error is not None:
        raise unpack_error(status.error)


# On a crash: the caller repeats what is missing.
async def finish_once(runtime: Runtime, upload: PendingUpload, work: Work, wait_s: float) -> None:
    """Start `work`, unless the upload is being finished. Then wait like `wait_for_finish`."""
    request = LeaseRequest(secrets.token_hex(8))
    holder = (await _request_lease(runtime, upload, request)).holder
    if holder not in ("", request.holder):
        await wait_for_finish(runtime, upload, wait_s)
        return
    if not holder:
        wait_s = math.inf  # Without a lease, no retry could find the task.
    task = runtime.tasks.start(_run_leased(runtime, upload, work, request), name="finish-upload")
    await asyncio.wait([task], timeout=None if wait_s == math.inf else wait_s)
    if task.cancelled():
        raise ApiError(SHUTTING_DOWN)
    if task.done() and (error := task.result()) is not None:
        raise error


async def _run_leased(
    runtime: Runtime, upload: PendingUpload, work: Work, request: LeaseRequest
) -> ApiError | None:
    """Run `work`, end its lease, and return its error."""
    error = None
    try:
        await _supervise(runtime, upload, work, request)
    except ApiError as exc:
        error = exc
    except StorageError as exc:
        error = exc.to_api_error()
    except Exception:
        await _end_lease(runtime, upload, request, ApiError(INTERNAL))
        raise
    await _end_lease(runtime, upload, request, error)
    return error


async def _end_lease(
    runtime: Runtime, upload: PendingUpload, request: LeaseRequest, error: ApiError | None
) -> None:
    row = None if error is None else pack_error(error)
    with suppress(ApiError):  # The lease expires instead.
        await _request_lease(runtime, upload, replace(request, has_ended=True, error=row))


async def _supervise(
    runtime: Runtime, upload: PendingUpload, work: Work, request: LeaseRequest
) -> None:
    """Run `work` while renewing its lease. Cancel it if the upload is deleted or forbidden."""
    task = asyncio.ensure_future(work())
    try:
        await asyncio.wait([task], timeout=RENEWAL_INTERVAL_S)
        while not task.done():
            try:
                await _request_lease(runtime, upload, request)
                await require_access(runtime, await require_pending_upload(runtime, upload.name))
            except ApiError as exc:
                # A short outage is no reason to send the file again.
                if exc.error.status < 500 and not task.done():
                    raise
            await asyncio.wait([task], timeout=RENEWAL_INTERVAL_S)
    finally:
        task.cancel()
        await asyncio.wait([task])
    task.result()
