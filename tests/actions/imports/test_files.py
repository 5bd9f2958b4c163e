"""The import folder in the console: uploads in pieces, the list, and deletion."""

import os
import time
import zlib
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.core.errors import (
    IMPORT_FILE_IN_USE,
    INVALID_FORM,
    NO_ROOM_FOR_UPLOAD,
    PROOF_NEEDED,
    UNKNOWN_IMPORT_FILE,
    UNKNOWN_IMPORT_UPLOAD,
    ApiError,
    ErrorSpec,
)
from hearth.core.imports.forms import MAX_CHUNK_BYTES, ImportChunk, ImportChunkQuery
from hearth.core.imports.models import ImportRun, ImportStatus
from hearth.core.imports.ports import ImportSourceError
from hearth.core.operations import OPERATIONS
from hearth.runtime.dispatch import dispatch_operation
from hearth.store.imports.import_folder import UPLOAD_TTL_S, DiskImportFolder
from tests.support.actions.app import AppHarness
from tests.support.actions.console import ConsoleClient


@pytest.fixture
async def console(app: AppHarness, tmp_path: Path) -> ConsoleClient:
    files = DiskImportFolder(tmp_path, wall=time.time)
    app.coordinator.imports.files = app.entry.imports.files = files
    return await ConsoleClient.open(app)


async def put(console: ConsoleClient, upload: str, offset: int, data: bytes, **more: bool) -> Any:
    params, query = {"upload": upload}, ImportChunkQuery(offset, **more)
    operation, runtime = OPERATIONS["put_import_piece"], console.app.entry
    reply = await dispatch_operation(
        runtime, operation, console.who, params, ImportChunk(data), query
    )
    return msgspec.json.decode(msgspec.json.encode(reply.value))["received"]


async def expect_error(error: ErrorSpec, *piece: Any, **more: bool) -> None:
    with pytest.raises(ApiError) as caught:
        await put(*piece, **more)
    assert caught.value.error is error


async def listed(console: ConsoleClient) -> dict[str, tuple[int, bool]]:
    files = (await console.call("list_import_files"))["files"]
    return {file["name"]: (file["received"], file["complete"]) for file in files}


async def test_an_upload_takes_each_byte_once(console: ConsoleClient, tmp_path: Path) -> None:
    request = {"name": "a.zip", "size": 9, "fingerprint": "1"}
    key = (await console.call("begin_import_upload", **request))["upload"]
    for offset in 0, 0, 5:
        assert await put(console, key, offset, b"abc") == 3
    assert (await console.call("begin_import_upload", **request))["received"] == 3
    other = await console.call("begin_import_upload", **request | {"fingerprint": "2"})
    assert (other["name"], other["received"]) == ("a (2).zip", 0)

    console.proof = ""  # The proof expires long before a large upload ends.
    await console.expect_error(PROOF_NEEDED, "begin_import_upload", **request)
    await expect_error(INVALID_FORM, console, key, 3, b"too many bytes")
    for damaged in b"junk", zlib.compress(bytes(MAX_CHUNK_BYTES + 1)):
        await expect_error(INVALID_FORM, console, key, 3, damaged, deflated=True)
    await expect_error(UNKNOWN_IMPORT_UPLOAD, console, f"../.uploads/{key}", 3, b"d")
    for _ in range(2):  # The answer to the last piece can get lost too.
        assert await put(console, key, 3, zlib.compress(b"defghi"), deflated=True) == 9
    assert (tmp_path / "imports/a.zip").read_bytes() == b"abcdefghi"
    assert await listed(console) == {"a.zip": (9, True), "a (2).zip": (0, False)}

    long_ago = time.time() - UPLOAD_TTL_S - 1
    for path in (tmp_path / "imports").rglob("*"):
        os.utime(path, (long_ago, long_ago))
    assert await listed(console) == {"a.zip": (9, True)}
    assert [*(tmp_path / "imports/.uploads").iterdir()] == []


async def test_names_stay_in_the_folder_and_room_comes_first(
    console: ConsoleClient, tmp_path: Path
) -> None:
    await console.expect_error(NO_ROOM_FOR_UPLOAD, "begin_import_upload", name="a", size=1 << 50)
    for name in "../up.zip", "..", "é" * 250 + ".zip", "a\0\n":
        begun = await console.call("begin_import_upload", name=name, size=1)
        await put(console, begun["upload"], 0, b"x")
    assert {*await listed(console)} == {"_up.zip", "export", "é" * 100 + ".zip", "a__"}
    for name in "..", ".uploads", "../imports", "a\0", "é" * 255:
        await console.expect_error(UNKNOWN_IMPORT_FILE, "delete_import_file", name=name)


async def test_an_export_is_deleted_unless_an_import_reads_it(
    console: ConsoleClient, tmp_path: Path
) -> None:
    (tmp_path / "imports/old/in").mkdir(parents=True)
    (tmp_path / "imports/old/in/a").write_bytes(b"12345")
    (tmp_path / "kept").write_bytes(b"x")
    (tmp_path / "imports/old/link").symlink_to(tmp_path)
    begun = await console.call("begin_import_upload", name="new", size=5)
    assert await listed(console) == {"old": (5, True), "new": (0, False)}
    run = ImportRun(id=1, kind="dce", path="old/in", state=ImportStatus.PAUSED.value)
    await console.app.coordinator.write([run])
    await console.expect_error(IMPORT_FILE_IN_USE, "delete_import_file", name="old")
    await console.app.coordinator.write([], [run])
    for name in "old", "new":
        await console.call("delete_import_file", name=name)
    assert (await listed(console), (tmp_path / "kept").exists()) == ({}, True)
    await expect_error(UNKNOWN_IMPORT_UPLOAD, console, begun["upload"], 0, b"x")


async def test_no_relative_path_leads_out_of_the_folder(tmp_path: Path) -> None:
    for folder in "imports/in", "out":
        (tmp_path / folder).mkdir(parents=True)
        (tmp_path / folder / "channels.json").write_text("[]")
    (tmp_path / "imports/link").symlink_to(tmp_path)
    files = DiskImportFolder(tmp_path, wall=time.time, shared=False)
    assert (
        await files.detect_format("in")
        == await files.detect_format(str(tmp_path / "out"))
        == "slack"
    )
    for path in "../out", "in\\..\\..\\out", "link/out", "link", ".", ".uploads":
        with pytest.raises(ImportSourceError, match="export_outside_folder"):
            await files.detect_format(path)
    for path in "gone", "x" * 300:
        with pytest.raises(ImportSourceError, match=r"export_on_other_node|export_unreadable"):
            await files.detect_format(path)
