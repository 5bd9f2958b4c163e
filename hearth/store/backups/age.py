"""File encryption and key handling in the `age` format."""

import hashlib
import hmac
import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import nullcontext
from importlib import import_module
from pathlib import Path
from typing import Any, BinaryIO

from hearth.core.backups.manifest import FileDigest
from hearth.core.bech32 import encode_bech32
from hearth.core.text.decoding import decode_text
from hearth.store.backups.errors import RepositoryError
from hearth.store.filesystem import FileCopier, read_chunks
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error

_rage: Any = import_module("pyrage")  # It has no type annotations.

PRIVATE_KEY_PREFIX = "AGE-SECRET-KEY-"

_MAX_KEY_FILE_BYTES = 64 << 10


class DecryptionError(Exception):
    """A file is damaged, or none of the keys opens it."""


def generate_private_key() -> str:
    """Return a random private key."""
    return str(_rage.x25519.Identity.generate())


def derive_public_key(private_key: str) -> str:
    """Return the public half of a key."""
    return str(_rage.x25519.Identity.from_str(private_key).to_public())


def require_public_keys(public_keys: Iterable[str]) -> None:
    """Raise `RepositoryError` if the checksum of a key is wrong."""
    for key in public_keys:
        try:
            _rage.x25519.Recipient.from_str(key)
        except _rage.RecipientError:
            raise RepositoryError(
                f"The public key {key} has a typo.",
                "Copy it again into backups.public_keys.",
            ) from None


def read_private_keys(file: BinaryIO, name: str) -> list[str]:
    """Return the keys in a file of `hearth backups key` or `age-keygen`.

    Raises `RepositoryError`.
    """
    words = decode_text(file.read(_MAX_KEY_FILE_BYTES)).split()
    keys = [word for word in words if word.startswith(PRIVATE_KEY_PREFIX)]
    remedy = (
        "Use the file created by `hearth backups key`, which has a line that begins with"
        f" {PRIVATE_KEY_PREFIX}1."
    )
    try:
        for key in keys:
            derive_public_key(key)
    except _rage.IdentityError:
        raise RepositoryError(f"The private key in {name} has a typo.", remedy) from None
    if not keys:
        raise RepositoryError(f"There is no private key in {name}.", remedy)
    return keys


class FileKeyring:
    """Derives each file's object name and second key from the server secret and its hash.

    The server can therefore decrypt a backed-up file only while it knows the hash, which it forgets
    when the file is deleted. The destination never sees hashes, so it cannot search for known
    files.
    """

    def __init__(self, secret: bytes, public_keys: Sequence[str]) -> None:
        self._secret = secret
        self.public_keys = tuple(sorted(set(public_keys)))
        self.server = self._derive("server").hex()
        """The server's ID, derived from its secret."""

    def name(self, hash: str) -> str:
        """Return the name of a file at the destination. It changes with the public keys."""
        return self._derive("name", hash, *self.public_keys)[:16].hex()

    def private_key(self, hash: str) -> str:
        """Return the key that opens this one file."""
        return encode_bech32(PRIVATE_KEY_PREFIX.lower(), self._derive("key", hash)).upper()

    def _derive(self, *words: str) -> bytes:
        return hmac.digest(self._secret, " ".join(("backups", *words)).encode(), "sha256")


def encrypt(
    plain: Iterable[bytes], target: Path, public_keys: Sequence[str], copier: FileCopier
) -> tuple[FileDigest, FileDigest]:
    """Encrypt into the new file `target`. Return the plaintext and ciphertext digests."""
    recipients = [_rage.x25519.Recipient.from_str(key) for key in public_keys]
    with _create_file(target) as file:
        stream = _HashingStream(iter(plain), file, copier)
        try:
            _rage.encrypt_io(stream, stream, recipients)
        finally:
            stream.finish(target)
    return stream.digests()


def decrypt(
    source: Path, target: Path | None, private_keys: Sequence[str], copier: FileCopier
) -> FileDigest:
    """Decrypt into `target`, if given. Return the plaintext digest. Raises `DecryptionError`."""
    identities = [_rage.x25519.Identity.from_str(key) for key in private_keys]
    with nullcontext() if target is None else _create_file(target) as file:
        stream = _HashingStream(read_chunks(source), file, copier)
        try:
            _rage.decrypt_io(stream, stream, identities)
        except (_rage.DecryptError, OSError) as error:
            raise DecryptionError from error
        finally:
            stream.finish(target or source)
    return stream.digests()[1]


def _create_file(path: Path) -> BinaryIO:
    """Return a new file without a buffer, readable by its owner only."""
    return os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb", buffering=0)


class _HashingStream:
    """The input and output stream for `pyrage`, which hashes both directions.

    The library converts I/O errors to strings, and drops that of its last write. This class keeps
    them, and `finish` raises them.
    """

    def __init__(
        self, source: Iterator[bytes], target: BinaryIO | None, copier: FileCopier
    ) -> None:
        self._source, self._target, self._copier = source, target, copier
        self._buffer = memoryview(b"")
        self._read, self._written = hashlib.sha256(), hashlib.sha256()
        self._read_bytes = self._written_bytes = 0
        self._error: BaseException | None = None

    def read(self, count: int) -> bytes:
        try:
            while not self._buffer and (chunk := next(self._source, None)) is not None:
                self._read.update(chunk)
                self._read_bytes += len(chunk)
                self._buffer = memoryview(chunk)
        except BaseException as error:  # noqa: BLE001 - `finish` raises it
            self._error = error
        data, self._buffer = self._buffer[:count], self._buffer[count:]
        return bytes(data)

    def write(self, chunk: bytes) -> int:
        try:
            if self._target is not None:
                self._copier.checkpoint(len(chunk))
                chunk = chunk[: self._target.write(chunk)]
        except BaseException as error:
            self._error = self._error or error
            raise
        self._written.update(chunk)
        self._written_bytes += len(chunk)
        return len(chunk)

    def flush(self) -> None:
        """Do nothing, because the target has no buffer."""

    def finish(self, path: Path) -> None:
        """Raise the first error of reading or writing."""
        if isinstance(self._error, OSError) and self._error.errno in NO_SPACE_ERRNOS:
            raise disk_full_error(path.parent) from self._error
        if self._error is not None:
            raise self._error

    def digests(self) -> tuple[FileDigest, FileDigest]:
        """Return size and hash of the source and of the target."""
        return (
            FileDigest(self._read_bytes, self._read.hexdigest()),
            FileDigest(self._written_bytes, self._written.hexdigest()),
        )
