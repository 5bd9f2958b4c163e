"""Data exports in a real S3 server."""

import os
from pathlib import Path

import pytest

from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.server.http import make_async
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.exports import PART_BYTES, S3ExportStore
from tests.support.services.s3 import S3Server


async def read(exports: S3ExportStore, start: int, end: int) -> bytes:
    return b"".join([piece async for piece in exports.read(7, start, end)])


@pytest.mark.parametrize("size", [100, 2 * PART_BYTES, 9 * PART_BYTES + 1])
async def test_only_the_server_reads_an_export(s3: S3Server, tmp_path: Path, size: int) -> None:
    place, data, file = s3.place(), os.urandom(size), tmp_path / "7.zip"
    file.write_bytes(data)
    ours = S3ExportStore(S3Bucket(place), b"key", make_async(lambda: True))
    theirs = S3ExportStore(S3Bucket(place), b"another", make_async(lambda: False))
    await ours.put(7, str(file))
    assert data[:50] not in s3.path(place, "exports/7").read_bytes()
    with pytest.raises(BlobNotFoundError):
        await read(theirs, 0, size)
    await theirs.delete(7)
    assert (await ours.ids(), await ours.size(7)) == ({7}, size)
    for start, end in ((0, size), (size // 2 - 3, size // 2 + 3)):
        assert await read(ours, start, end) == data[start:end]
    await ours.delete(7)
    assert (await ours.ids(), await ours.size(7)) == (set(), None)
