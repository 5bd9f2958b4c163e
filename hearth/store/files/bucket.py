"""Requests to a bucket of an S3 server, with time limits and with errors in plain words.

`obstore` does the requests. It is an extra, and is imported when a bucket is opened.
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

if TYPE_CHECKING:
    from obstore import ListStream, ObjectMeta
    from obstore.store import S3Store

logger = logging.getLogger(__name__)

T = TypeVar("T")

REQUEST_TIMEOUT_S = 15.0
"""Timeout for a request, with its retries. Uploads get another second for `MIN_BYTES_PER_S`."""

MIN_BYTES_PER_S = 64 << 10

PART_BYTES = 8 << 20
"""Larger objects are sent in parts of this size, two at a time."""

PAGE_SIZE = 1_000
"""Objects that one request lists."""

MAX_FULL_LISTING = 20_000
"""Maximum number of files that are listed at once."""

MIN_BACKOFF_S, MAX_BACKOFF_S = 1.0, 60.0
"""Time without requests after a failure. It doubles until a request succeeds."""

UNAVAILABLE_REASON = "file storage unavailable"
"""The reason that clients get."""

RETRIES = 3
"""Quick retries within one request. Long jobs add a `Retrier`."""

PART_RETRIES = 8
"""Retries for one part of a large object. Afterwards, all parts must be sent again."""

Access = Literal["read", "write", "list", "delete"]
"""Kinds of requests that fail independently: a full bucket still serves its files."""

_OCTET_STREAM = {"Content-Type": "application/octet-stream"}
"""The type of all objects. Some servers would guess one, and send a file as a web page."""


class ObjectInfo(NamedTuple):
    """An object of a bucket, and when it was written, in epoch seconds."""

    key: str
    size: int
    written_at: float


class BucketError(StorageUnavailableError, ServiceError):
    """A request has failed, or was not sent because the previous one failed."""

    def __init__(self, fault: BucketFault, retry_s: float) -> None:
        super().__init__(f"{fault.text} {fault.todo}", UNAVAILABLE_REASON, retry_s)
        self.fault = fault
        self.kind, self.answered, self.summary = fault.kind, bool(fault.status), fault.text


class _Backoff(NamedTuple):
    """The time without requests after consecutive failures."""

    fault: BucketFault
    failures: int
    until: float


class _Clients(NamedTuple):
    """The clients of one endpoint. They differ in timeouts and retries."""

    usual: "S3Store"
    upload: "S3Store"
    multipart: "S3Store"


class S3Bucket:
    """The objects below one prefix.

    All methods raise `BucketError` if the server does not answer or refuses a request. Unless that
    concerns one object only, requests of the same `Access` then fail at once until a pause is over.
    If the place has several endpoints, the next one replaces one that does not answer.
    """

    def __init__(self, location: BucketLocation) -> None:
        """Raises `StorageOpenError` if `obstore` is not installed."""
        try:
            import obstore
        except ImportError:
            raise StorageOpenError(
                "Files in a bucket need a package that is not installed. Install it with:"
                f" {sys.executable} -m pip install 'hearth[cluster]'"
            ) from None
        self.location = location
        self.requests = self.failures = 0
        """Requests since the start, and those that failed."""
        self.fault: BucketFault | None = None
        """Why the last request failed, or None if it succeeded."""
        self.health = {access: ServiceHealth() for access in get_args(Access)}
        self.versioned = False
        """Whether a reply has shown that the bucket keeps old versions of objects."""
        self.checksums = False
        """Whether uploads carry a checksum. Object Lock demands one, and some servers refuse it."""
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
                # A fixed key: otherwise, variables of the environment could add parts of another.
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

        upload_s = REQUEST_TIMEOUT_S + PART_BYTES / MIN_BYTES_PER_S
        return _Clients(
            store(REQUEST_TIMEOUT_S, RETRIES),
            store(upload_s, RETRIES),
            store(upload_s, PART_RETRIES),
        )

    @property
    def _store(self) -> "S3Store":
        return self._clients[self._current].usual

    def is_ready(self) -> bool:
        """Return False during the pause after a failed read, or after any unanswered request."""
        return not any(
            time.monotonic() < backoff.until and (access == "read" or not backoff.fault.status)
            for access, backoff in list(self._backoffs.items())
        )

    def require_available(self, access: Access) -> None:
        """Raise `BucketError` during the pause after a failure."""
        backoff = self._backoffs.get(access)
        if backoff is not None and (remaining_s := backoff.until - time.monotonic()) > 0:
            raise BucketError(backoff.fault, remaining_s)

    async def put(self, key: str, chunks: AsyncIterable[bytes], size: int) -> None:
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
            await self.head(key)  # Parts cannot be sent again, so find an endpoint that answers.
        await self._request(
            "write", send, REQUEST_TIMEOUT_S + size / MIN_BYTES_PER_S, source_errors, once=multipart
        )

    async def _is_duplicate(self, key: str, size: int, fault: BucketFault) -> bool:
        """Return whether a refused write was for a file that the bucket has under its hash.

        R2 refuses a second write to a key within a second, and every one under a bucket lock.
        """
        if parse_blob_key(key) and (fault.status == 429 or fault.cause == "locked"):
            with suppress(self._obstore.exceptions.BaseError, OSError):
                return (await self._obstore.head_async(self._store, key))["size"] == size
        return False

    def _detect_versioning(self, version: str | None) -> None:
        # R2 and Garage name a version in each reply, but keep only the last one.
        if version and not re.fullmatch(r"null|([0-9a-f]{32}){1,2}", version):
            self.versioned = True

    async def read(self, key: str, start: int, end: int) -> bytes:
        """Return the bytes from `start` to before `end`. Raises FileNotFoundError."""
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
        """Return size and time of an object, or None if there is none."""

        async def head() -> ObjectInfo:
            try:
                found = await self._obstore.head_async(self._store, key)
            except self._obstore.exceptions.BaseError as error:
                if classify_bucket_error(self.location, error).status in (400, 403):
                    # The reply to HEAD has no body, so GET must fail to tell the cause.
                    await self._obstore.get_range_async(self._store, key, start=0, end=1)
                    found = await self._obstore.head_async(self._store, key)
                else:
                    raise
            self._detect_versioning(found["version"])
            return _object_info(found)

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
            yield [_object_info(each) for each in page]
            page = await self._request("list", next_page, once=True)

    def sizes(self, folder: str | None = None, limit: int = sys.maxsize) -> dict[str, int]:
        """Return the sizes of all files, or of a folder, by their hashes in hexadecimal.

        Ends after about `limit` objects. This is for threads without an event loop.
        """

        def read() -> dict[str, int]:
            found: dict[str, int] = {}
            for page in self._list(folder):
                found |= {
                    name: each["size"] for each in page if (name := parse_blob_key(each["path"]))
                }
                if len(found) > limit:
                    break
            return found

        with self._circuit_breaker("list"):
            for _ in range(self._tries - 1):
                with self._failover():
                    return read()
            return read()

    def _list(self, folder: str | None) -> "ListStream[Sequence[ObjectMeta]]":
        return self._obstore.list(self._store, folder, chunk_size=PAGE_SIZE)  # pyright: ignore[reportUnknownMemberType]

    async def _request(
        self,
        access: Access,
        work: Callable[[], Awaitable[T]],
        timeout_s: float = REQUEST_TIMEOUT_S,
        source_errors: Sequence[Exception] = (),
        *,
        once: bool = False,
    ) -> T:
        """Return the result of a request. `source_errors` gets errors that are not the server's.

        `once` says that the request cannot be repeated at another endpoint.
        """
        with self._circuit_breaker(access, source_errors):
            for _ in range(0 if once else self._tries - 1):
                with self._failover():
                    async with asyncio.timeout(timeout_s):
                        return await work()
            async with asyncio.timeout(timeout_s):
                return await work()

    @contextmanager
    def _failover(self) -> Generator[None]:
        """Go on with the next endpoint if the present one does not answer during the block."""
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
        self, access: Access, source_errors: Sequence[Exception] = ()
    ) -> Generator[None]:
        """Begin a pause if the block fails, and end it if the block succeeds."""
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
        self._record_success(access)

    def _record_success(self, access: Access) -> None:
        # One answer shows that the server is reachable, also for the other kinds of request.
        for other, backoff in list(self._backoffs.items()):
            if not backoff.fault.status:
                self._backoffs[other] = backoff._replace(until=0.0)
        if self._backoffs.pop(access, None) is not None:
            logger.info("file storage available place=%s access=%s", self.location.name, access)
        self.fault = None
        self.health[access].record_success(time.monotonic())

    def _record_failure(self, access: Access, error: Exception) -> BucketError:
        self.failures += 1
        fault = self.fault = classify_bucket_error(self.location, error)
        now, backoff = time.monotonic(), self._backoffs.get(access)
        problem = AlertText(f"Hearth cannot {access} files. {fault.text}", fault.todo)
        self.health[access].record_failure(fault.kind, problem, now)
        if fault.kind is FailureKind.ITEM:
            logger.warning("object refused access=%s reason=%s %s", access, fault.text, fault.todo)
            return BucketError(fault, MAX_BACKOFF_S)
        if backoff is None or now >= backoff.until:  # Requests that failed together count once.
            failures = 0 if backoff is None else backoff.failures
            delay_s = backoff_s(failures, MIN_BACKOFF_S, MAX_BACKOFF_S)
            backoff = self._backoffs[access] = _Backoff(fault, failures + 1, now + delay_s)
            logger.warning("file storage unavailable retry_s=%.0f access=%s reason=%s",
                           delay_s, access, fault.text)  # fmt: skip
        return BucketError(fault, backoff.until - now)


class BucketListing:
    """The files of a bucket, from one list if there are few, otherwise a folder at a time.

    This is for threads without an event loop. With `check`, it waits for the end of an outage, and
    `check` may raise to stop it.
    """

    def __init__(self, bucket: S3Bucket, check: Callable[[], None] | None = None) -> None:
        self._bucket, self._check = bucket, check
        self._retrier = Retrier()
        self._all: dict[str, int] | None = None

    def sizes(self, folder: str) -> dict[str, int]:
        """Return the size of each file of a folder such as `ab`, by its hash in hexadecimal."""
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
    """Wait until the threads of `obstore` have left Python code, for a second at most.

    Such a thread hands over a result and is still on its way back when a short command ends.
    Python then ends the thread by force, which aborts the process.
    """
    own = {each.ident for each in threading.enumerate()}
    end = time.monotonic() + 1
    while sys._current_frames().keys() - own and time.monotonic() < end:  # pyright: ignore[reportPrivateUsage]
        time.sleep(0.001)


def blob_key(name: str) -> str:
    """Return the key of a file with this hash in hexadecimal."""
    return f"{name[:2]}/{name[2:4]}/{name}"


def parse_blob_key(key: str) -> str | None:
    """Return the hash of a file in hexadecimal, or None for other objects."""
    found = _KEY.match(key)
    return found[3] if found else None


_KEY = re.compile(r"^([0-9a-f]{2})/([0-9a-f]{2})/(\1\2[0-9a-f]{60})$")


def _object_info(found: Any) -> ObjectInfo:
    return ObjectInfo(found["path"], found["size"], found["last_modified"].timestamp())
