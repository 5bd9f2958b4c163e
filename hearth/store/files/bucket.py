"""S3 client with timeouts, endpoint failover and readable errors.

It wraps `obstore`, an optional dependency that is imported when a bucket is opened.
"""

import asyncio
import atexit
import logging
import re
import sys
import threading
import time
from collections.abc import (
    AsyncIterable,
    AsyncIterator,
    Awaitable,
    Callable,
    Generator,
    Sequence,
)
from contextlib import contextmanager, suppress
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeVar, get_args

from hearth.core.operator.models import AlertText
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.core.retry import FailureKind, backoff_s
from hearth.core.service_health import ServiceHealth
from hearth.store.files.bucket_errors import BucketFault, classify_bucket_error, is_missing_object
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.retry import Retrier, ServiceError
from hearth.util.socket_pacing import MIN_PACED_BYTES_PER_S, server_socket_pacer, upload_timeout

if TYPE_CHECKING:
    from obstore import ListStream, ObjectMeta
    from obstore.store import S3Store

logger = logging.getLogger(__name__)

T = TypeVar("T")

REQUEST_TIMEOUT_S = 15.0
"""Request timeout, including retries. Uploads get one more second per `MIN_BYTES_PER_S`."""

MIN_BYTES_PER_S = 64 << 10

PART_BYTES = 8 << 20
"""Larger objects are sent in parts of this size, two at a time."""

PAGE_SIZE = 1_000
"""Objects per list request."""

MAX_FULL_LISTING = 20_000
"""Maximum number of files in a single full listing."""

MIN_BACKOFF_S, MAX_BACKOFF_S = 1.0, 60.0
"""Backoff after a failure. It doubles until a request succeeds."""

UNAVAILABLE_REASON = "file storage unavailable"
"""The reason shown to clients."""

RETRIES = 3
"""Quick retries within one request. Long jobs add a `Retrier`."""

PART_RETRIES = 8
"""Retries per part of a multipart upload. Once exhausted, the whole upload must start over."""

Access = Literal["read", "write", "list", "delete"]
"""Kinds of requests that fail independently: a full bucket still serves its files."""

_OCTET_STREAM = {"Content-Type": "application/octet-stream"}
"""Content type of all objects. Otherwise some servers guess, and may serve a file as HTML."""


class ObjectInfo(NamedTuple):
    """An object and its modification time in epoch seconds."""

    key: str
    size: int
    written_at: float


class BucketError(StorageUnavailableError, ServiceError):
    """A request failed, or was skipped during backoff."""

    def __init__(self, fault: BucketFault, retry_s: float) -> None:
        super().__init__(f"{fault.text} {fault.todo}", UNAVAILABLE_REASON, retry_s)
        self.fault = fault
        self.kind, self.answered, self.summary = fault.kind, bool(fault.status), fault.text


class _Backoff(NamedTuple):
    """Backoff state after consecutive failures."""

    fault: BucketFault
    failures: int
    until: float


class _Clients(NamedTuple):
    """The clients of one endpoint. They differ in timeouts and retries."""

    usual: "S3Store"
    upload: "S3Store"
    multipart: "S3Store"


class S3Bucket:
    """The objects under one prefix.

    All methods raise `BucketError` if the server is unreachable or rejects a request. Unless the
    error is specific to one object, requests with the same `Access` then fail fast until the
    backoff ends. With several endpoints, an unresponsive one fails over to the next.
    """

    def __init__(self, location: BucketLocation) -> None:
        """Raises `StorageOpenError` if `obstore` is not installed."""
        try:
            import obstore
        except ImportError:
            raise StorageOpenError(
                "S3 storage requires the obstore package. Install it with:"
                f" {sys.executable} -m pip install 'hearth[cluster]'"
            ) from None
        self.location = location
        self.requests = self.failures = 0
        """Total and failed requests since startup."""
        self.fault: BucketFault | None = None
        """Why the last request failed, or None if it succeeded."""
        self.health = {access: ServiceHealth() for access in get_args(Access)}
        self.versioned = False
        """Whether a response has shown that the bucket keeps old versions of objects."""
        self.checksums = False
        """Whether uploads carry a checksum. Object Lock requires it; some servers reject it."""
        self._obstore = obstore
        self._backoffs: dict[Access, _Backoff] = {}
        self._clients = [self._connect(endpoint) for endpoint in location.endpoints]
        self._current = 0
        self._tries = len(location.endpoints)

    def _connect(self, endpoint: str) -> _Clients:
        from obstore.store import S3Store

        location, is_single = self.location, len(self.location.endpoints) == 1

        def store(timeout_s: float, retries: int) -> "S3Store":
            return S3Store(
                location.bucket,
                prefix=location.prefix or None,
                config={"checksum_algorithm": "SHA256"} if self.checksums else None,
                endpoint=endpoint,
                region=location.region,
                virtual_hosted_style_request=False,
                disable_bulk_delete=True,
                # Pin the credentials, or environment variables could mix in parts of others.
                credential_provider=lambda: {
                    "access_key_id": location.key_id,
                    "secret_access_key": location.secret,
                    "token": None,
                    "expires_at": None,
                },
                client_options={
                    "allow_http": endpoint.startswith("http://"),
                    "connect_timeout": timedelta(seconds=5 if is_single else 2),
                    "timeout": timedelta(seconds=timeout_s),
                },
                retry_config={
                    "max_retries": retries if is_single else 1,
                    "retry_timeout": timedelta(seconds=timeout_s),
                    "backoff": {"init_backoff": timedelta(milliseconds=200), "base": 2},
                },
            )

        # The library's timeout can't be extended, so it allows for a call. `_request` is stricter.
        upload_s = REQUEST_TIMEOUT_S + 1.1 * PART_BYTES / MIN_PACED_BYTES_PER_S
        return _Clients(
            store(REQUEST_TIMEOUT_S, RETRIES),
            store(upload_s, RETRIES),
            store(upload_s, PART_RETRIES),
        )

    @property
    def _store(self) -> "S3Store":
        return self._clients[self._current].usual

    def is_ready(self) -> bool:
        """Return False during the backoff after a failed read or any unanswered request."""
        return not any(
            time.monotonic() < backoff.until and (access == "read" or not backoff.fault.status)
            for access, backoff in list(self._backoffs.items())
        )

    def require_available(self, access: Access) -> None:
        """Raise `BucketError` during backoff."""
        backoff = self._backoffs.get(access)
        if backoff is not None and (remaining_s := backoff.until - time.monotonic()) > 0:
            raise BucketError(backoff.fault, remaining_s)

    async def put(
        self, key: str, chunks: AsyncIterable[bytes], size: int, *, clears_alert: bool = True
    ) -> None:
        """Store an object of `size` bytes, or nothing if `chunks` raises an error."""
        source_errors: list[Exception] = []

        async def watched() -> AsyncIterator[bytes]:
            try:
                async for chunk in chunks:
                    yield chunk
            except Exception as error:
                source_errors.append(error)
                raise

        multipart, body = size > PART_BYTES, b""

        async def send() -> None:
            clients, had_checksums = self._clients[self._current], self.checksums
            try:
                result = await self._obstore.put_async(
                    clients.multipart if multipart else clients.upload,
                    key,
                    watched() if multipart else body,
                    attributes=_OCTET_STREAM,
                    use_multipart=multipart,
                    chunk_size=PART_BYTES,
                    max_concurrency=2,
                )
            except self._obstore.exceptions.BaseError as error:
                fault = classify_bucket_error(self.location, error)
                if fault.cause == "checksum" and not had_checksums:
                    self.checksums = True
                    self._clients = [
                        self._connect(endpoint) for endpoint in self.location.endpoints
                    ]
                    if multipart:  # Only the caller can produce the chunks again.
                        raise BucketError(fault._replace(cause="interrupted"), 0.0) from None
                    await send()
                elif not await self._is_duplicate(key, size, fault):
                    raise
            else:
                self._detect_versioning(result["version"])

        self.require_available("write")
        if not multipart:
            body = b"".join([chunk async for chunk in chunks])
        elif self._tries > 1:
            await self.head(key)  # Parts cannot be replayed, so find a responsive endpoint first.
        with server_socket_pacer().pacing(self.location.ports):
            await self._request(
                "write", send, size, source_errors, once=multipart, clears_alert=clears_alert
            )

    async def _is_duplicate(self, key: str, size: int, fault: BucketFault) -> bool:
        """Return whether a rejected write was for a blob that the bucket already has.

        R2 rejects a second write to a key within one second, and any overwrite under a bucket lock.
        """
        if parse_blob_key(key) and (fault.status == 429 or fault.cause == "locked"):
            with suppress(self._obstore.exceptions.BaseError, OSError):
                return (await self._obstore.head_async(self._store, key))["size"] == size
        return False

    def _detect_versioning(self, version: str | None) -> None:
        # R2 and Garage return a version ID every time, but keep only the latest.
        if version and not re.fullmatch(r"null|([0-9a-f]{32}){1,2}", version):
            self.versioned = True

    async def read(self, key: str, start: int, end: int) -> bytes:
        """Return the byte range [`start`, `end`). Raises FileNotFoundError."""
        read = self._obstore.get_range_async
        return bytes(
            await self._request("read", lambda: read(self._store, key, start=start, end=end))
        )

    async def get(self, key: str) -> bytes | None:
        """Return a small object, or None if there is none."""

        async def get() -> bytes:
            return bytes(await (await self._obstore.get_async(self._store, key)).bytes_async())

        try:
            return await self._request("read", get)
        except FileNotFoundError:
            return None

    async def head(self, key: str) -> ObjectInfo | None:
        """Return an object's size and modification time, or None if it is missing."""

        async def head() -> ObjectInfo:
            try:
                meta = await self._obstore.head_async(self._store, key)
            except self._obstore.exceptions.BaseError as error:
                if classify_bucket_error(self.location, error).status in (400, 403):
                    # A HEAD response has no body, so use GET to learn the cause.
                    await self._obstore.get_range_async(self._store, key, start=0, end=1)
                    meta = await self._obstore.head_async(self._store, key)
                else:
                    raise
            self._detect_versioning(meta["version"])
            return _object_info(meta)

        try:
            return await self._request("read", head)
        except FileNotFoundError:
            return None

    async def delete(self, key: str) -> None:
        """Delete an object, if there is one."""
        try:
            await self._request("delete", lambda: self._obstore.delete_async(self._store, key))
        except FileNotFoundError:
            return

    async def pages(self, folder: str | None = None) -> AsyncIterator[Sequence[ObjectInfo]]:
        """Yield all objects, or those of a folder such as `ab`, a page at a time."""
        pages = self._list(folder)

        async def first_page() -> "Sequence[ObjectMeta] | None":
            nonlocal pages
            pages = self._list(folder)
            return await next_page()

        async def next_page() -> "Sequence[ObjectMeta] | None":
            return await anext(pages, None)

        page = await self._request("list", first_page)
        while page is not None:
            yield [_object_info(meta) for meta in page]
            page = await self._request("list", next_page, once=True)

    def sizes(self, folder: str | None = None, limit: int = sys.maxsize) -> dict[str, int]:
        """Return file sizes by hex hash, for the whole bucket or one prefix.

        Stops after about `limit` objects. Blocking: for threads without an event loop.
        """

        async def read() -> dict[str, int]:
            sizes: dict[str, int] = {}
            async for page in self.pages(folder):
                sizes |= {name: item.size for item in page if (name := parse_blob_key(item.key))}
                if len(sizes) > limit:
                    break
            return sizes

        return asyncio.run(read())

    def _list(self, folder: str | None) -> "ListStream[Sequence[ObjectMeta]]":
        return self._obstore.list(self._store, folder, chunk_size=PAGE_SIZE)  # pyright: ignore[reportUnknownMemberType]

    async def _request(
        self,
        access: Access,
        work: Callable[[], Awaitable[T]],
        upload_bytes: int = 0,
        source_errors: Sequence[Exception] = (),
        *,
        once: bool = False,
        clears_alert: bool = True,
    ) -> T:
        """Run a request. `source_errors` collects errors that are not the server's fault.

        With `once`, the request cannot be retried on another endpoint.
        """
        timeout_s = REQUEST_TIMEOUT_S + upload_bytes / MIN_BYTES_PER_S
        timeout = upload_timeout if upload_bytes else asyncio.timeout
        with self._circuit_breaker(access, source_errors, clears_alert=clears_alert):
            for _ in range(0 if once else self._tries - 1):
                with self._failover():
                    async with timeout(timeout_s):
                        return await work()
            async with timeout(timeout_s):
                return await work()

    @contextmanager
    def _failover(self) -> Generator[None]:
        """Switch to the next endpoint if the current one does not respond during the block."""
        used = self._current
        try:
            yield
        except (self._obstore.exceptions.BaseError, OSError) as error:
            fault = classify_bucket_error(self.location, error)
            if is_missing_object(error) or fault.stops_start or fault.kind is FailureKind.ITEM:
                raise
            if self._current == used:  # Requests that failed together count once.
                self._current = (used + 1) % len(self._clients)
                logger.warning(
                    "file storage failed over to the next endpoint reason=%s", fault.reason
                )

    @contextmanager
    def _circuit_breaker(
        self, access: Access, source_errors: Sequence[Exception], *, clears_alert: bool
    ) -> Generator[None]:
        """Start backing off if the block fails, and stop if it succeeds."""
        self.require_available(access)
        self.requests += 1
        try:
            yield
        except Exception as error:
            if source_errors:
                raise source_errors[0] from None
            if not isinstance(error, self._obstore.exceptions.BaseError | OSError):
                raise
            if access in ("read", "delete") and is_missing_object(error):
                self._record_success(access)
                raise
            raise self._record_failure(access, error) from None
        if clears_alert:
            self._record_success(access)

    def _record_success(self, access: Access) -> None:
        # Any response proves that the server is reachable for every kind of access.
        for other, backoff in list(self._backoffs.items()):
            if not backoff.fault.status:
                self._backoffs[other] = backoff._replace(until=0.0)
        if self._backoffs.pop(access, None) is not None:
            logger.info("file storage available bucket=%s access=%s", self.location.name, access)
        self.fault = None
        self.health[access].record_success(time.monotonic())

    def _record_failure(self, access: Access, error: Exception) -> BucketError:
        self.failures += 1
        fault = self.fault = classify_bucket_error(self.location, error)
        now, backoff = time.monotonic(), self._backoffs.get(access)
        problem = AlertText(f"Hearth cannot {access} files. {fault.text}", fault.todo)
        self.health[access].record_failure(fault.kind, problem, now)
        if fault.kind is FailureKind.ITEM:
            logger.warning("object rejected access=%s reason=%s %s", access, fault.text, fault.todo)
            return BucketError(fault, MAX_BACKOFF_S)
        if backoff is None or now >= backoff.until:  # Requests that failed together count once.
            failures = 0 if backoff is None else backoff.failures
            delay_s = backoff_s(failures, MIN_BACKOFF_S, MAX_BACKOFF_S)
            backoff = self._backoffs[access] = _Backoff(fault, failures + 1, now + delay_s)
            logger.warning("file storage unavailable retry_s=%.0f access=%s reason=%s",
                           delay_s, access, fault.text)  # fmt: skip
        return BucketError(fault, backoff.until - now)


class BucketListing:
    """Lists a small bucket in one pass, and a large one prefix by prefix.

    Blocking: for threads without an event loop. With `check`, it waits out an outage; `check` may
    raise to cancel.
    """

    def __init__(self, bucket: S3Bucket, check: Callable[[], None] | None = None) -> None:
        self._bucket, self._check = bucket, check
        self._retrier = Retrier()
        self._all: dict[str, int] | None = None

    def sizes(self, folder: str) -> dict[str, int]:
        """Return file sizes by hex hash for a prefix such as `ab`."""
        if self._check is None:
            return self._sizes(folder)
        return self._retrier.run_blocking(lambda: self._sizes(folder), self._check)

    def _sizes(self, folder: str) -> dict[str, int]:
        if self._all is None:
            self._all = self._bucket.sizes(limit=MAX_FULL_LISTING)
        if len(self._all) > MAX_FULL_LISTING:
            return self._bucket.sizes(folder)
        return {name: size for name, size in self._all.items() if name.startswith(folder)}


@atexit.register
def _wait_for_callbacks() -> None:
    """Wait up to a second for `obstore` threads to leave Python code.

    A thread can still be returning from a callback when a short command exits. Python would then
    kill the thread, which aborts the process.
    """
    python_threads = {thread.ident for thread in threading.enumerate()}
    end = time.monotonic() + 1
    while sys._current_frames().keys() - python_threads and time.monotonic() < end:  # pyright: ignore[reportPrivateUsage]
        time.sleep(0.001)


def blob_key(name: str) -> str:
    """Return the object key for a hex hash."""
    return f"{name[:2]}/{name[2:4]}/{name}"


def parse_blob_key(key: str) -> str | None:
    """Return the hex hash in a blob's key, or None for other objects."""
    match = _KEY.match(key)
    return match[3] if match else None


_KEY = re.compile(r"^([0-9a-f]{2})/([0-9a-f]{2})/(\1\2[0-9a-f]{60})$")


def _object_info(found: Any) -> ObjectInfo:
    return ObjectInfo(found["path"], found["size"], found["last_modified"].timestamp())
