"""An SFTP backup destination with pinned host keys.

It ignores the machine's SSH config and agent, so that commands and the server behave alike.
"""

import asyncio
import os
import posixpath
import stat
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator
from contextlib import asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import Self, TypeVar, cast

import asyncssh
from asyncssh.constants import DISC_BY_APPLICATION, DISC_TOO_MANY_CONNECTIONS
from msgspec import Struct

from hearth.store.backups.destinations import temp_key
from hearth.store.backups.errors import RepositoryError
from hearth.store.retry import Retrier, ServiceError
from hearth.util.socket_pacing import upload_timeout

T = TypeVar("T")

REQUEST_TIMEOUT_S = 120.0
"""Timeout for connecting, and for each request or chunk of a file."""

CHUNK_BYTES = 512 << 10
"""Bytes in flight per file."""

_HOST_KEY_ALGORITHMS = (
    "ssh-ed25519,ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,ecdsa-sha2-nistp521,rsa-sha2-512"
)
"""In OpenSSH's order of preference, so that both show the same fingerprint."""

_TEMPORARY_ERRORS = (
    OSError,
    asyncssh.ConnectionLost,
    asyncssh.MACError,
    asyncssh.SFTPConnectionLost,
    asyncssh.SFTPNoConnection,
)
"""Errors after which a new connection can succeed. All others need the operator."""

_TEMPORARY_DISCONNECTS = (DISC_BY_APPLICATION, DISC_TOO_MANY_CONNECTIONS)


class _ConnectionLostError(RepositoryError, ServiceError):
    """The connection has failed."""

    def __init__(self, text: str, remedy: str) -> None:
        super().__init__(text, remedy)
        self.summary = text


class SftpLogin(Struct, frozen=True):
    """An SFTP folder and how to log in. `host_keys` are fingerprints."""

    name: str
    user: str
    host: str
    port: int
    folder: str
    key: Path | None
    password: str | None
    host_keys: tuple[str, ...]

    @classmethod
    def from_url(
        cls, destination: str, key: Path | None, password: str | None, host_keys: tuple[str, ...]
    ) -> Self:
        """Return the login for `sftp://USER@HOST:PORT/PATH`."""
        address, _, path = destination.removeprefix("sftp://").partition("/")
        user, _, host = address.rpartition("@")
        port = "22"
        if ":" in host and not host.endswith("]"):
            host, _, port = host.rpartition(":")
        folder = f".{path[1:]}" if path.partition("/")[0] == "~" else f"/{path}"
        folder = posixpath.normpath(folder)
        return cls(destination, user, host.strip("[]"), int(port), folder, key, password, host_keys)


class _Client(asyncssh.SSHClient):
    """Accepts the host keys of the settings, and remembers the one that the server showed."""

    def __init__(self, login: SftpLogin) -> None:
        self._login = login
        self.fingerprint = ""

    def validate_host_public_key(
        self, host: str, addr: str, port: int, key: asyncssh.SSHKey
    ) -> bool:
        self.fingerprint = key.get_fingerprint("sha256")
        return self.fingerprint in self._login.host_keys


@asynccontextmanager
async def open_sftp(login: SftpLogin, retrier: Retrier) -> AsyncGenerator["SftpDestination"]:
    """Connect for the duration of the block. Raises `RepositoryError`."""
    destination = SftpDestination(login, retrier)
    try:
        await retrier.run(destination.connect)
        yield destination
    finally:
        await destination.close()


async def _connect(login: SftpLogin) -> asyncssh.SSHClientConnection:
    client = _Client(login)
    keys = [] if login.key is None else [_read_private_key(login.key)]
    _ensure_local_user()
    with _translate_errors(login):
        try:
            return await asyncssh.connect(
                login.host,
                login.port,
                client_factory=lambda: client,
                username=login.user,
                client_keys=keys or None,
                password=login.password,
                known_hosts=asyncssh.import_known_hosts(""),  # `client` decides.
                server_host_key_algs=f"{_HOST_KEY_ALGORITHMS},rsa-sha2-256",
                x509_trusted_certs=None,
                config=None,
                agent_path=None,
                gss_host=None,
                connect_timeout=REQUEST_TIMEOUT_S,
                keepalive_interval=REQUEST_TIMEOUT_S,
            )
        except asyncssh.HostKeyNotVerifiable as error:
            raise RepositoryError(
                f"{login.host} presented the host key {client.fingerprint}, which is not in"
                " backups.sftp_host_keys.",
                "Compare it with the fingerprint from that machine's administrator. If they match,"
                " add it to backups.sftp_host_keys.",
            ) from error
        except asyncssh.PermissionDenied as error:
            raise RepositoryError(
                f"{login.host} rejected the login for user {login.user}.",
                "Check the user in backups.place, and backups.sftp_key or backups.sftp_password.",
            ) from error


def _ensure_local_user() -> None:
    """Give the library a user name and a home folder. A container may have neither."""
    os.environ.setdefault("LOGNAME", "hearth")
    if os.path.expanduser("~") == "~":
        os.environ["HOME"] = "/nonexistent"


def _read_private_key(path: Path) -> asyncssh.SSHKey:
    remedy = "Set backups.sftp_key to a private SSH key without a passphrase."
    try:
        return asyncssh.import_private_key(path.read_bytes())
    except OSError as error:
        raise RepositoryError(f"{path} cannot be read: {error.strerror}.", remedy) from error
    except ValueError as error:
        raise RepositoryError(
            f"{path} is not a private SSH key, or has a passphrase.", remedy
        ) from error


@contextmanager
def _translate_errors(login: SftpLogin) -> Generator[None]:
    """Turn the errors of the library and the network into `RepositoryError`."""
    try:
        yield
    except (asyncssh.Error, OSError) as error:
        if isinstance(error, OSError) and error.filename:  # A file of this machine.
            raise
        remedy = "Check that the SFTP server is running and that backups.place is correct."
        if isinstance(error, TimeoutError):
            reason = "the connection timed out"
        elif isinstance(error, OSError):
            number = error.errno or 0
            reason = os.strerror(number) if number > 0 else error.strerror or str(error)
        elif isinstance(error, asyncssh.SFTPConnectionLost | asyncssh.SFTPNoConnection):
            reason = "the connection was lost"
        else:
            reason = error.reason[:200]
            if isinstance(error, asyncssh.SFTPError):
                remedy = "Check the free space there, and that the user can write to the folder."
        temporary = isinstance(error, _TEMPORARY_ERRORS) or (
            isinstance(error, asyncssh.DisconnectError) and error.code in _TEMPORARY_DISCONNECTS
        )
        failure = _ConnectionLostError if temporary else RepositoryError
        raise failure(f"{login.name} cannot be used: {reason}.", remedy) from error


class SftpDestination:
    """A folder of an SFTP server. After a lost connection, transfers continue on a new one."""

    def __init__(self, login: SftpLogin, retrier: Retrier) -> None:
        self.name = login.name
        self._login, self._retrier = login, retrier
        self._session: _Session | None = None
        self._connecting = asyncio.Lock()

    def require_space(self, count: int) -> None:
        """Do nothing: quotas make the reported free space unreliable."""

    async def put(self, key: str, source: Path) -> None:
        await self._request(lambda session: session.put(key, source))

    async def get(self, key: str, target: Path) -> bool:
        return await self._request(lambda session: session.get(key, target))

    async def sizes(self, folder: str) -> dict[str, int]:
        return await self._request(lambda session: session.sizes(folder))

    async def delete(self, key: str) -> None:
        await self._request(lambda session: session.delete(key))

    async def connect(self) -> "_Session":
        """Return the open session, or a new one."""
        async with self._connecting:
            if self._session is None:
                connection = await _connect(self._login)
                try:
                    with _translate_errors(self._login):
                        async with asyncio.timeout(REQUEST_TIMEOUT_S):
                            client = await connection.start_sftp_client(
                                path_errors="surrogateescape"
                            )
                except BaseException:
                    connection.abort()
                    raise
                self._session = _Session(self._login, connection, client)
            return self._session

    async def close(self) -> None:
        """End the connection."""
        if self._session is not None:
            connection = self._session.connection
            connection.close()
            with suppress(TimeoutError):
                await asyncio.wait_for(connection.wait_closed(), 5)
            connection.abort()

    async def _request(self, request: "Callable[[_Session], Awaitable[T]]") -> T:
        async def attempt() -> T:
            session = await self.connect()
            try:
                return await request(session)
            except _ConnectionLostError:
                session.connection.abort()
                if self._session is session:
                    self._session = None
                raise

        return await self._retrier.run(attempt)


class _Session:
    """The requests of `SftpDestination` on one connection."""

    def __init__(
        self,
        login: SftpLogin,
        connection: asyncssh.SSHClientConnection,
        client: asyncssh.SFTPClient,
    ) -> None:
        self.connection = connection
        self._login = login
        self._client = client
        self._folders: set[str] = {"", ".", "/"}
        """Folders that are known to exist."""

    async def put(self, key: str, source: Path) -> None:
        temp_path = self._path(temp_key(key))
        try:
            async with self._with_timeout() as reset_timeout:
                await self._make_dirs(posixpath.dirname(temp_path))
                target = await self._client.open(temp_path, "wb", _mode(0o600))
                with source.open("rb") as file:
                    while chunk := file.read(CHUNK_BYTES):
                        await target.write(chunk)
                        reset_timeout()
                with suppress(asyncssh.SFTPOpUnsupported):
                    await target.fsync()
                await target.close()
                await self._rename(temp_path, self._path(key))
        except RepositoryError:
            with suppress(asyncssh.Error, OSError):  # Otherwise, the next backup deletes it.
                await asyncio.wait_for(self._client.remove(temp_path), 5)
            raise

    async def get(self, key: str, target: Path) -> bool:
        async with self._with_timeout() as reset_timeout:
            try:
                source = await self._client.open(self._path(key), "rb")
            except asyncssh.SFTPNoSuchFile:
                return False
            size = (await source.stat()).size or 0
            received = _append(target, b"")  # An earlier attempt may have left a part.
            for offset in range(received, size, CHUNK_BYTES):
                chunk = cast(bytes, await source.read(min(CHUNK_BYTES, size - offset), offset))
                _append(target, chunk)
                reset_timeout()
            await source.close()
        return True

    async def sizes(self, folder: str) -> dict[str, int]:
        sizes, inner = await self._list_dir(folder)
        for subdirectory in inner:
            sizes |= (await self._list_dir(subdirectory))[0]
        return sizes

    async def delete(self, key: str) -> None:
        async with self._with_timeout():
            with suppress(asyncssh.SFTPNoSuchFile):
                await self._client.remove(self._path(key))

    async def _list_dir(self, folder: str) -> tuple[dict[str, int], list[str]]:
        """Return the sizes of the files of a folder, and the folders within it."""
        sizes: dict[str, int] = {}
        folders: list[str] = []
        async with self._with_timeout() as reset_timeout:
            with suppress(asyncssh.SFTPNoSuchFile):
                async for entry in self._client.scandir(self._path(folder)):
                    reset_timeout()
                    key = f"{folder}/{entry.filename!s}"
                    if not stat.S_ISDIR(entry.attrs.permissions or 0):
                        sizes[key] = entry.attrs.size or 0
                    elif entry.filename not in (".", ".."):
                        folders.append(key)
                self._folders.add(self._path(folder))
        return sizes, folders

    async def _make_dirs(self, folder: str) -> None:
        if folder not in self._folders and not await self._client.isdir(folder):
            await self._make_dirs(posixpath.dirname(folder))
            try:
                await self._client.mkdir(folder, _mode(0o700))
            except asyncssh.SFTPError:
                if not await self._client.isdir(folder):  # Another upload can be faster.
                    raise
        self._folders.add(folder)

    async def _rename(self, temp_path: str, path: str) -> None:
        try:
            await self._client.posix_rename(temp_path, path)
        except asyncssh.SFTPOpUnsupported as error:
            raise RepositoryError(
                f"{self._login.host} cannot replace a file atomically (posix-rename).",
                "Use an SFTP server that can, such as OpenSSH, or another kind of destination.",
            ) from error

    def _path(self, key: str) -> str:
        return posixpath.join(self._login.folder, key)

    @asynccontextmanager
    async def _with_timeout(self) -> AsyncGenerator[Callable[[], None]]:
        """Apply the request timeout to the block, and yield a function that resets it."""
        with _translate_errors(self._login):
            async with upload_timeout(REQUEST_TIMEOUT_S) as reset:
                yield reset


def _mode(permissions: int) -> asyncssh.SFTPAttrs:
    return asyncssh.SFTPAttrs(permissions=permissions)


def _append(path: Path, chunk: bytes) -> int:
    """Add to a local file, and return its size. Errors name the file, unlike the server's."""
    try:
        with path.open("ab") as file:
            file.write(chunk)
            return file.tell()
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from error
