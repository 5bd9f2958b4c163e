"""Packs the stores of a backup into one compressed tar archive, and unpacks them."""

import re
import tarfile
from collections.abc import Iterable, Iterator
from functools import partial
from pathlib import Path

import zstandard

from hearth.core.backups.manifest import FileDigest
from hearth.store.backups.errors import CorruptBackupError
from hearth.store.filesystem import CHUNK_BYTES, FileCopier, make_private_dirs, read_chunks

OBJECT_LIST_FILE = "files.list"
"""Lists each uploaded file's hash, size and object name."""

_SAFE_PATH = re.compile(r"(?!\.\.?(/|\Z))[^/\0]+(/(?!\.\.?(/|\Z))[^/\0]+)*")
"""A path that stays within its folder."""


def pack(folder: Path, names: Iterable[str]) -> Iterator[bytes]:
    """Yield an archive with these files of `folder`."""
    compressor = zstandard.ZstdCompressor().compressobj()
    for name in names:
        status = (folder / name).stat()
        member = tarfile.TarInfo(name)
        member.size, member.mtime, member.mode = status.st_size, int(status.st_mtime), 0o600
        yield compressor.compress(member.tobuf(tarfile.PAX_FORMAT))
        yield from map(compressor.compress, read_chunks(folder / name))
        yield compressor.compress(bytes(-member.size % tarfile.BLOCKSIZE))
    yield compressor.compress(bytes(2 * tarfile.BLOCKSIZE)) + compressor.flush()


def unpack(archive: Path, folder: Path, copier: FileCopier) -> dict[str, FileDigest]:
    """Write the files of an archive into `folder`. Return their sizes and hashes, by name.

    Anyone with the public key can make an archive, so links and paths that leave `folder` raise
    `CorruptBackupError`.
    """
    digests: dict[str, FileDigest] = {}
    try:
        with (
            archive.open("rb") as file,
            zstandard.ZstdDecompressor().stream_reader(file) as plain,
            tarfile.open(fileobj=plain, mode="r|", bufsize=64 << 10) as members,
        ):
            for member in members:
                name = member.name
                if not member.isreg() or not _SAFE_PATH.fullmatch(name) or name in digests:
                    raise CorruptBackupError(
                        f"The archive contains an unexpected file: {name[:100]!r}."
                    )
                content = members.extractfile(member)
                assert content is not None
                make_private_dirs((folder / name).parent)
                digests[name] = copier.write(
                    iter(partial(content.read, CHUNK_BYTES), b""), folder / name
                )
    except (tarfile.TarError, zstandard.ZstdError) as error:
        raise CorruptBackupError(f"The archive cannot be unpacked: {error}.") from error
    return digests
