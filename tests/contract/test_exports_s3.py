"""Data exports in a real S3 server."""

import os
from pathlib import Path

import pytest

from hearth.core.ports.blobs import NoBlob
from hearth.server.run import at_once
from hearth.store.bucket import Bucket
from hearth.store.exports_s3 import PART_BYTES, BucketExports
from tests.s3_server import S3Server


async def read(exports: BucketExports, start: int, end: int) -> bytes:
    return b"".join([piece async for piece in exports.read(7, start, end)])


@pytest.mark.parametrize("size", [100, 2 * PART_BYTES, 9 * PART_BYTES + 1])
async def test_only_the_server_reads_an_export(s3: S3Server, tmp_path: Path, size: int) -> None:
    place, data, file = s3.place(), os.urandom(size), tmp_path / "7.zip"
    file.write_bytes(data)
    ours = BucketExports(Bucket(place), b"key", at_once(lambda: True))
    theirs = BucketExports(Bucket(place), b"another", at_once(lambda: False))
    await ours.put(7, str(file))
    assert data[:50] not in s3.path(place, "exports/7").read_bytes()
    with pytest.raises(NoBlob):
        await read(theirs, 0, size)
    await theirs.delete(7)
    assert (await ours.ids(), await ours.size(7)) == ({7}, size)
    for start, end in ((0, size), (size // 2 - 3, size // 2 + 3)):
        assert await read(ours, start, end) == data[start:end]
    await ours.delete(7)
    assert (await ours.ids(), await ours.size(7)) == (set(), None)
