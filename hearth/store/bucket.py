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
    Iterator,
    Sequence,
)
from contextlib import contextmanager
from datetime import timedelta
from itertools import cycle
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from msgspec import Struct

from hearth.core.ports.failures import StorageAway, Unusable

if TYPE_CHECKING:
    from obstore import ListStream, ObjectMeta
    from obstore.store import S3Store

logger = logging.getLogger(__name__)

T = TypeVar("T")

REQUEST_S = 15.0
"""Timeout for a request, with its retries. Uploads get another second for `SLOW_BYTES`."""

SLOW_BYTES = 64 << 10

PART_BYTES = 8 << 20
"""Larger objects are sent in parts of this size, two at a time."""

PAGE = 1_000
"""Objects that one request lists."""

FEW = 20_000
"""Maximum number of files that are listed at once."""

FIRST_PAUSE_S, LONGEST_PAUSE_S = 1.0, 60.0
"""Time without requests after a failure. It doubles until a request succeeds."""

REASON = "file storage unavailable"
"""The reason that clients get."""

MISSING = "NoSuchBucket"

_BYTES = {"Content-Type": "application/octet-stream"}
"""The type of all objects. Some servers would guess one, and send a file as a web page."""


class Place(Struct, frozen=True):
    """A bucket and the key for it. `prefix` is empty or has no slash at its ends."""

    bucket: str
    prefix: str
    endpoint: str
    region: str
    key_id: str
    secret: str

    @property
    def name(self) -> str:
        """The place as it stands in the settings, such as `s3://bucket/prefix`."""
        return f"s3://{self.bucket}/{self.prefix}".rstrip("/")

    @property
    def endpoints(self) -> list[str]:
        """The URLs that all lead to this bucket."""
        return self.endpoint.split(",")


class Item(NamedTuple):
    """An object of a bucket, and when it was written, in epoch seconds."""

    key: str
    size: int
    written_at: float


class Fault(NamedTuple):
    """Why a request failed: a sentence, and advice.

    `code` is empty if the server may just be away. Otherwise, a setting or the clock is wrong.
    """

    code: str
    text: str
    todo: str


class Bucket:
    """The objects below one prefix.

    All methods raise `StorageAway` if the server does not answer or refuses a request. After a
    failure, they do so at once until a pause is over. If the place has several endpoints, the next
    one replaces one that does not answer.
    """

    def __init__(self, place: Place) -> None:
        """Raises `Unusable` if `obstore` is not installed."""
        try:
            import obstore
            from obstore.store import S3Store
        except ImportError:
            raise Unusable(
                "Files in a bucket need a package that is not installed. Install it with:"
                f" {sys.executable} -m pip install 'hearth[cluster]'"
            ) from None
        self.place = place
        self.requests = self.failures = 0
        """Requests since the start, and those that failed."""
        self.fault: Fault | None = None
        """Why the last request failed, or None if it succeeded."""
        self._obstore = obstore
        self._pause_s = self._until = 0.0

        alone = len(place.endpoints) == 1

        def store(endpoint: str, timeout_s: float) -> "S3Store":
            return S3Store(
                place.bucket,
                prefix=place.prefix or None,
                endpoint=endpoint,
                region=place.region,
                virtual_hosted_style_request=False,
                disable_bulk_delete=True,
                # A fixed key: otherwise, variables of the environment could add parts of another.
                credential_provider=lambda: {
                    "access_key_id": place.key_id,
                    "secret_access_key": place.secret,
                    "token": None,
                    "expires_at": None,
                },
                client_options={
                    "allow_http": endpoint.startswith("http://"),
                    "connect_timeout": timedelta(seconds=5 if alone else 2),
                    "timeout": timedelta(seconds=timeout_s),
                },
                retry_config={
                    "max_retries": 3 if alone else 1,
                    "retry_timeout": timedelta(seconds=timeout_s),
                    "backoff": {"init_backoff": timedelta(milliseconds=200), "base": 2},
                },
            )

        upload_s = REQUEST_S + PART_BYTES / SLOW_BYTES
        self._stores: Iterator[tuple[S3Store, S3Store]] = cycle(
            [(store(at, REQUEST_S), store(at, upload_s)) for at in place.endpoints]
        )
        self._store: S3Store
        self._store, self._uploads = next(self._stores)
        self._tries = len(place.endpoints)

    def is_ready(self) -> bool:
        """Return False during the pause after a failure."""
        return time.monotonic() >= self._until

    def require(self) -> None:
        """Raise `StorageAway` during the pause after a failure."""
        left_s = self._until - time.monotonic()
        if left_s > 0:
            raise StorageAway(f"{self.place.name} is not available.", REASON, left_s)

    async def put(self, key: str, chunks: AsyncIterable[bytes], size: int) -> None:
        """Store an object of `size` bytes, or nothing if `chunks` raises an error."""
        broken: list[Exception] = []

        async def watched() -> AsyncIterator[bytes]:
            try:
                async for chunk in chunks:
                    yield chunk
            except Exception as error:
                broken.append(error)
                raise

        source, whole = watched(), b""

        async def send() -> None:
            if size > PART_BYTES:
                await self._obstore.put_async(
                    self._uploads,
                    key,
                    source,
                    attributes=_BYTES,
                    chunk_size=PART_BYTES,
                    max_concurrency=2,
                )
            else:
                await self._obstore.put_async(
                    self._uploads, key, whole, attributes=_BYTES, use_multipart=False
                )

        if size <= PART_BYTES:
            self.require()
            whole = b"".join([chunk async for chunk in chunks])
        elif self._tries > 1:
            await self.item(key)  # Parts cannot be sent again, so find an endpoint that answers.
        await self._ask(send, REQUEST_S + size / SLOW_BYTES, broken, once=size > PART_BYTES)

    async def read(self, key: str, start: int, end: int) -> bytes:
        """Return the bytes from `start` to before `end`. Raises FileNotFoundError."""
        read = self._obstore.get_range_async
        return bytes(await self._ask(lambda: read(self._store, key, start=start, end=end)))

    async def whole(self, key: str) -> bytes | None:
        """Return a small object, or None if there is none."""

        async def get() -> bytes:
            return bytes(await (await self._obstore.get_async(self._store, key)).bytes_async())

        try:
            return await self._ask(get)
        except FileNotFoundError:
            return None

    async def item(self, key: str) -> Item | None:
        """Return size and time of an object, or None if there is none."""
        try:
            return _item(await self._ask(lambda: self._obstore.head_async(self._store, key)))
        except FileNotFoundError:
            return None

    async def delete(self, key: str) -> None:
        """Delete an object, if there is one."""
        try:
            await self._ask(lambda: self._obstore.delete_async(self._store, key))
        except FileNotFoundError:
            return

    async def pages(self, folder: str | None = None) -> AsyncIterator[Sequence[Item]]:
        """Yield all objects, or those of a folder such as `ab`, a page at a time."""
        pages = self._listed(folder)

        async def first_page() -> "Sequence[ObjectMeta] | None":
            nonlocal pages
            pages = self._listed(folder)
            return await next_page()

        async def next_page() -> "Sequence[ObjectMeta] | None":
            return await anext(pages, None)

        page = await self._ask(first_page)
        while page is not None:
            yield [_item(each) for each in page]
            page = await self._ask(next_page, once=True)

    def sizes(self, folder: str | None = None, most: int = sys.maxsize) -> dict[str, int]:
        """Return the sizes of all files, or of a folder, by their hashes in hexadecimal.

        Ends after about `most` objects. This is for threads without an event loop.
        """

        def read() -> dict[str, int]:
            found: dict[str, int] = {}
            for page in self._listed(folder):
                found |= {name: each["size"] for each in page if (name := name_of(each["path"]))}
                if len(found) > most:
                    break
            return found

        with self._watch():
            for _ in range(self._tries - 1):
                with self._or_next():
                    return read()
            return read()

    def _listed(self, folder: str | None) -> "ListStream[Sequence[ObjectMeta]]":
        return self._obstore.list(self._store, folder, chunk_size=PAGE)  # pyright: ignore[reportUnknownMemberType]

    async def _ask(
        self,
        work: Callable[[], Awaitable[T]],
        timeout_s: float = REQUEST_S,
        broken: Sequence[Exception] = (),
        *,
        once: bool = False,
    ) -> T:
        """Return the result of a request. `broken` gets errors that are not the server's.

        `once` says that the request cannot be repeated at another endpoint.
        """
        with self._watch(broken):
            for _ in range(0 if once else self._tries - 1):
                with self._or_next():
                    async with asyncio.timeout(timeout_s):
                        return await work()
            async with asyncio.timeout(timeout_s):
                return await work()

    @contextmanager
    def _or_next(self) -> Generator[None]:
        """Go on with the next endpoint if the present one does not answer during the block."""
        used = self._store
        try:
            yield
        except (self._obstore.exceptions.BaseError, OSError) as error:
            if isinstance(error, FileNotFoundError) or explain(self.place, error).code:
                raise
            if self._store is used:  # Requests that failed together count once.
                self._store, self._uploads = next(self._stores)
                logger.warning("next endpoint of the file storage reason=%s", _reason(error))

    @contextmanager
    def _watch(self, broken: Sequence[Exception] = ()) -> Generator[None]:
        """Begin a pause if the block fails, and end it if the block succeeds."""
        self.require()
        self.requests += 1
        try:
            yield
        except Exception as error:
            if broken:
                raise broken[0] from None
            if not isinstance(error, self._obstore.exceptions.BaseError | OSError):
                raise
            if isinstance(error, FileNotFoundError) and code_of(error) != MISSING:
                self._succeeded()
                raise
            raise self._failed(error) from None
        self._succeeded()

    def _succeeded(self) -> None:
        if self.fault is not None:
            logger.info("file storage available place=%s", self.place.name)
        self.fault, self._pause_s, self._until = None, 0.0, 0.0

    def _failed(self, error: Exception) -> StorageAway:
        self.failures += 1
        fault = self.fault = explain(self.place, error)
        now = time.monotonic()
        if now >= self._until:  # Requests that failed together count once.
            self._pause_s = min(max(FIRST_PAUSE_S, 2 * self._pause_s), LONGEST_PAUSE_S)
            self._until = now + self._pause_s
            logger.warning(
                "file storage unavailable retry_s=%.0f reason=%s", self._pause_s, fault.text
            )
        away = StorageAway(f"{fault.text} {fault.todo}", REASON, self._until - now)
        away.__context__ = error
        return away


class Listing:
    """The files of a bucket, from one list if there are few, otherwise a folder at a time.

    This is for threads without an event loop.
    """

    def __init__(self, bucket: Bucket) -> None:
        self._bucket = bucket
        self._all: dict[str, int] | None = None

    def sizes(self, folder: str) -> dict[str, int]:
        """Return the size of each file of a folder such as `ab`, by its hash in hexadecimal."""
        if self._all is None:
            self._all = self._bucket.sizes(most=FEW)
        if len(self._all) > FEW:
            return self._bucket.sizes(folder)
        return {name: size for name, size in self._all.items() if name.startswith(folder)}


@atexit.register
def _outlast_callbacks() -> None:
    """Wait until the threads of `obstore` have left Python code, for a second at most.

    Such a thread hands over a result and is still on its way back when a short command ends.
    Python then ends the thread by force, which aborts the process.
    """
    own = {each.ident for each in threading.enumerate()}
    end = time.monotonic() + 1
    while sys._current_frames().keys() - own and time.monotonic() < end:  # pyright: ignore[reportPrivateUsage]
        time.sleep(0.001)


def key_of(name: str) -> str:
    """Return the key of a file with this hash in hexadecimal."""
    return f"{name[:2]}/{name[2:4]}/{name}"


def name_of(key: str) -> str | None:
    """Return the hash of a file in hexadecimal, or None for other objects."""
    found = _KEY.match(key)
    return found[3] if found else None


def explain(place: Place, error: BaseException) -> Fault:
    """Return why a request failed, and the setting to change. The text has no secrets."""
    code, where = code_of(error), place.endpoint
    bucket = f'bucket "{place.bucket}"'
    match code:
        case "NoSuchBucket" | "InvalidBucketName":
            text, todo = f"{where} has no {bucket}.", "Create the bucket, or change files"
        case "InvalidAccessKeyId":
            text, todo = f"{where} does not know the key {place.key_id}.", "Change s3_key_id"
        case "SignatureDoesNotMatch":
            text, todo = f"{where} refused the signature of requests.", "Change s3_secret"
        case "AuthorizationHeaderMalformed" | "PermanentRedirect" | "IllegalLocationConstraint":
            text = f"The {bucket} is not in region {place.region}."
            todo = "Change s3_region or s3_endpoint"
        case "RequestTimeTooSkewed":
            text = f"The clocks of this machine and of {where} differ by more than 15 minutes."
            return Fault(code, text, "Synchronise the clock: timedatectl set-ntp true.")
        case _ if code == "AccessDenied" or "403 Forbidden" in str(error):
            code, text = (
                "AccessDenied",
                f"{where} does not let the key {place.key_id} use {bucket}.",
            )
            todo = "Let it list the bucket, and read, write and delete objects, or change s3_key_id"
        case _:
            code, text = "", f"{where} cannot be used: {_reason(error)}."
            todo = "Check the server, or change s3_endpoint"
    return Fault(code, text, f"{todo} in section [storage].")


_KEY = re.compile(r"^([0-9a-f]{2})/([0-9a-f]{2})/(\1\2[0-9a-f]{60})$")
_CODE = re.compile(r"<Code>(\w+)</Code>")
_STATUS = re.compile(r"status code: (\d{3} [A-Za-z ]+)|status (\d{3} [A-Za-z ]+)")
_CAUSE = re.compile(
    r'message: "([^"\n]{1,200})"|((?:invalid peer certificate|dns error)[^\n"]{0,100})'
)


def code_of(error: BaseException | str) -> str:
    """Return the S3 server's code in an error or in a reply, or an empty text."""
    found = _CODE.search(str(error))
    return found[1] if found else ""


def _reason(error: BaseException) -> str:
    """Return the innermost cause that the text of an error names."""
    if isinstance(error, TimeoutError):
        return "it does not answer in time"
    text = str(error)
    found = _CODE.search(text) or _STATUS.search(text) or _CAUSE.search(text)
    if found is not None:
        return next(filter(None, found.groups())).strip()
    if "timed out" in text.lower() or "TimedOut" in text:
        return "it does not answer in time"
    return text.partition("\n")[0][:200]


def _item(found: Any) -> Item:
    return Item(found["path"], found["size"], found["last_modified"].timestamp())
