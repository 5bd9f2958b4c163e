"""Folders and zip files of exports: no path leads out, and damage is named."""

import io
import json
import os
import random
import stat
import struct
import time
import tracemalloc
import unicodedata
import zipfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from msgspec import Struct

from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.imports.reasons import REASONS
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.entries import MAX_FILES
from hearth.store.imports.format_detection import detect_export_format
from hearth.store.imports.import_folder import DiskImportFolder
from hearth.store.imports.json_lists import MAX_VALUE_CHARS, JsonListReader

FILES = {
    "Export/top.json": b"[]",
    "Export/Café/a.bin": random.Random(1).randbytes(200_000),
    "Export/text.txt": b"words " * 100_000,
    "Export/empty": b"",
}


class Pipe(io.BytesIO):
    """A file that cannot seek, so that sizes follow each file of a zip."""

    def seek(self, *_: int) -> int:
        raise OSError


def zipped(files: dict[str, bytes], *, stream: bool = False, wide: bool = False) -> bytes:
    out = Pipe() if stream else io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as packed:
        for name, content in files.items():
            with packed.open(name, "w", force_zip64=wide) as file:
                file.write(content)
    return out.getvalue()


def written(folder: Path, files: dict[str, bytes]) -> Path:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return folder


def opened(folder: Path, data: bytes) -> closing[ImportArchive]:
    return closing(ImportArchive(written(folder, {"a.zip": data}) / "a.zip"))


def contents(archive: ImportArchive) -> dict[str, bytes]:
    return {entry.name: archive.read_all(entry, 1 << 20) for entry in archive.entries}


def failure(path: Path) -> str:
    with pytest.raises(ImportSourceError) as caught, closing(ImportArchive(path)) as archive:
        detect_export_format(archive)
    assert caught.value.reason in REASONS
    return caught.value.reason


@pytest.mark.parametrize("form", ["folder", "zip", "stream", "wide"])
def test_files_are_found_however_their_names_are_spelled(tmp_path: Path, form: str) -> None:
    files = FILES | {"__MACOSX/._top.json": b"x", "Export/.DS_Store": b"x"}
    if form != "folder":
        files = {"a.zip": zipped(files, stream=form == "stream", wide=form == "wide")}
    path = written(tmp_path, files) / ("" if form == "folder" else "a.zip")
    with closing(ImportArchive(path)) as archive:
        assert (contents(archive), archive.losses) == (FILES, [])
        for name in "CAFÉ\\A.BIN", unicodedata.normalize("NFD", "./x/../Café/a.bin"):
            assert archive.find(name) == archive.find("Café/a.bin") is not None
        for name in "../../Export/top.json", "/Export/top.json", "C:\\top.json", "Café":
            assert archive.find(name) is None
        with pytest.raises(FileUnavailableError, match="file_too_large"):
            archive.read_all(archive.find("text.txt"), 1000)


def test_names_that_differ_only_in_case_keep_their_own_files(tmp_path: Path) -> None:
    with opened(tmp_path, zipped({"a.png": b"1", "A.png": b"2"})) as archive:
        assert [archive.read_all(archive.find(n), 9) for n in ("a.png", "A.png")] == [b"1", b"2"]


@pytest.mark.parametrize(
    ("name", "page"), [("общий", "cp866"), ("søren", "cp850"), ("雑談", "cp932")]
)
def test_names_in_old_code_pages_are_found(tmp_path: Path, name: str, page: str) -> None:
    raw = name.encode(page)
    data = zipped({"Q" * len(raw): b"1"}).replace(b"Q" * len(raw), raw)
    with opened(tmp_path, data) as archive:
        assert archive.read_all(archive.find(name), 9) == b"1"


def test_links_and_special_files_of_a_folder_are_named_and_never_opened(tmp_path: Path) -> None:
    written(tmp_path, {"secret/key": b"secret", "export/a.json": b"[]", "export/in/key": b"own"})
    export = tmp_path / "export"
    (export / "file").symlink_to(tmp_path / "secret/key")
    (export / "folder").symlink_to(tmp_path / "secret")
    os.mkfifo(export / "pipe")
    archive = ImportArchive(export)
    assert contents(archive) == {"a.json": b"[]", "in/key": b"own"}
    assert sorted(loss.subject for loss in archive.losses) == ["file", "folder", "pipe"]
    (export / "in").rename(export / "gone")
    (export / "in").symlink_to(tmp_path / "secret")
    with pytest.raises(FileUnavailableError, match="file_unreadable"):
        archive.read_all(archive.find("in/key"), 99)
    assert failure(export / "folder") == failure(export / "pipe") == "export_unreadable"


def test_links_and_paths_that_lead_out_of_a_zip_are_named(tmp_path: Path) -> None:
    out, link = io.BytesIO(), zipfile.ZipInfo("link")
    link.external_attr = (stat.S_IFLNK | 0o777) << 16
    with zipfile.ZipFile(out, "w") as packed:
        for name in "../up", "a\\..\\..\\up", "C:/drive", link, "in\\side":
            packed.writestr(name, b"x")
    with opened(tmp_path, out.getvalue()) as archive:
        assert contents(archive) == {"in/side": b"x"}
        assert [loss.reason for loss in archive.losses] == ["file_not_plain"] * 4


async def check(folder: Path, data: bytes) -> None:
    path = written(folder, {"a.zip": data}) / "a.zip"
    assert await DiskImportFolder(folder, wall=time.time).detect_format(str(path)) == "slack"


@pytest.mark.parametrize("stream", [False, True])
async def test_a_torn_or_damaged_zip_is_rejected(tmp_path: Path, stream: bool) -> None:
    data = zipped(FILES | {"Export/users.json": b"[]"}, stream=stream, wide=True)
    await check(tmp_path, data)
    inner = zipped({"a.json": b"[]"})
    with zipfile.ZipFile(nested := io.BytesIO(), "w") as packed:
        packed.writestr("inner.zip", inner)
    cut_after_inner = nested.getvalue().partition(inner)[0] + inner
    zeroed = data[:100_000] + bytes(9) + data[100_009:]
    for broken in data[:-30], data[:40_000], zeroed, cut_after_inner, b"":
        with pytest.raises(ImportSourceError, match="zip_torn"):
            await check(tmp_path, broken)


def test_a_damaged_zip_gives_the_right_content_or_a_reason(tmp_path: Path) -> None:
    files = {"a.json": b"first " * 20, "b/c": b"second"}
    rng = random.Random(5)
    for stream in False, True:
        whole = zipped(files, stream=stream, wide=stream)
        for at in range(len(whole)):
            for data in whole[:at], whole[:at] + rng.randbytes(1) + whole[at + 1 :]:
                try:
                    with opened(tmp_path, data) as archive:
                        found = set(contents(archive).values())
                    assert found <= {*files.values(), data}, at
                except (ImportSourceError, FileUnavailableError):
                    pass


def test_names_in_utf8_need_no_flag(tmp_path: Path) -> None:
    with opened(tmp_path, zipped({"QQ": b"1"}).replace(b"QQ", "é".encode())) as archive:
        assert contents(archive) == {"é": b"1"}


def test_an_oversized_directory_is_rejected_before_it_is_parsed(tmp_path: Path) -> None:
    body, directory = zipped({"a": b"1"}), b"PK\1\2" * (MAX_FILES + 1)
    end = struct.pack("<4s8x2I2x", b"PK\5\6", len(directory), len(body))
    written(tmp_path, {"a.zip": body + directory + end})
    assert failure(tmp_path / "a.zip") == "export_has_too_many_files"


@pytest.mark.parametrize("declared_bytes", [None, 1000])
def test_a_zip_bomb_is_refused_in_little_memory(tmp_path: Path, declared_bytes: int | None) -> None:
    size = 48 << 20
    bomb = zipped({"a.json": bytes(size)})
    if declared_bytes is not None:
        bomb = bomb.replace(size.to_bytes(4, "little"), declared_bytes.to_bytes(4, "little"))
    written(tmp_path, {"a.zip": bomb})

    def read() -> None:
        with closing(ImportArchive(tmp_path / "a.zip")) as archive:
            archive.read_all(archive.entries[0], 1 << 20)

    tracemalloc.start()
    try:
        with pytest.raises((ImportSourceError, FileUnavailableError)):
            read()
        assert tracemalloc.get_traced_memory()[1] < size // 10
    finally:
        tracemalloc.stop()


def test_zips_that_cannot_be_read_say_why(tmp_path: Path) -> None:
    plain = zipped({"a.json": b"[]" * 500})
    row = plain.index(b"PK\1\2")

    def with_row(at: int, value: bytes) -> Path:
        data = plain[: row + at] + value + plain[row + at + len(value) :]
        return written(tmp_path, {"a.zip": data}) / "a.zip"

    assert failure(with_row(8, b"\1")) == "zip_encrypted"
    assert failure(with_row(10, b"\x09")) == "zip_method_unknown"
    assert failure(with_row(24, (1 << 30).to_bytes(4, "little"))) == "zip_too_dense"
    with (
        closing(ImportArchive(with_row(24, b"\5\0"))) as archive,
        pytest.raises(FileUnavailableError),
    ):
        next(archive.read(archive.entries[0]))  # It is larger than it says.


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"x/y/renamed.txt": b'\xef\xbb\xbf{\r\n "guild": {'}, "dce"),
        ({"users.json": '{"guild":{'.encode("utf-16")}, "dce"),
        ({"a/Channels.json": b"[]", "a/general/2021-03-04.json": b"[]"}, "slack"),
        ({"a/m.json": b'{"format": "hearth"}', "a/users.json": b"[]"}, "hearth"),
        ({"a.csv": b"AuthorID,Author,Date,Content"}, "export_not_json"),
        ({"a.txt": b"=" * 62 + b"\r\nGuild: Old Home"}, "export_not_json"),
        ({"a.html": b"<!DOCTYPE html><html><head><title>Old - general"}, "export_not_json"),
        ({"messages/index.json": b"{}"}, "export_is_data_package"),
        ({"a/slackdump.sqlite": b"SQLite format 3"}, "export_is_slackdump"),
        ({"channels.json.gz": b"\x1f\x8b", "C1.json.gz": b"\x1f\x8b"}, "export_is_slackdump"),
        (
            {"users.json": b"[]", "C1.json": b'{"channel_id":"C1","messages":['},
            "export_is_slackdump",
        ),
        ({"users.json": b"[]", "slackdump.sqlite": b"", "a/2021-03-04.json": b"[]"}, "slack"),
        ({"a.7z": b"7z"}, "export_packed_otherwise"),
        ({"notes.json": b"{}"}, "export_kind_unknown"),
        ({}, "export_missing"),
    ],
)
def test_the_content_tells_the_kind(tmp_path: Path, files: dict[str, bytes], expected: str) -> None:
    path = written(tmp_path / "export", files)
    assert (
        failure(path) if "_" in expected else detect_export_format(ImportArchive(path))
    ) == expected


# Long lists


class Item(Struct):
    n: int
    text: str = ""


def listed(data: bytes, size: int = 7) -> tuple[list[Item], JsonListReader[Item]]:
    pieces: Iterator[bytes] = (data[at : at + size] for at in range(0, len(data), size))
    items = JsonListReader(pieces, Item)
    assert items.read_header("items") == {"head": {"a": "b"}}
    return [item for page in items.pages() for item in page], items


def document(*items: object, indent: int | None = 2) -> str:
    return json.dumps({"head": {"a": "b"}, "items": items}, indent=indent, ensure_ascii=False)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "cp1252"])
@pytest.mark.parametrize("indent", [None, 2, 4])
def test_lists_are_read_in_any_encoding(encoding: str, indent: int | None) -> None:
    text = document(*({"n": n, "text": "é€\n    }"} for n in range(3)), indent=indent)
    found, items = listed(text.replace("\n", "\r\n").encode(encoding))
    letters = "\ufffd" if encoding == "cp1252" else "é€"
    assert found == [Item(n, letters + "\n    }") for n in range(3)]
    assert (items.truncated, items.skipped, items.text.is_garbled) == (
        False,
        0,
        encoding == "cp1252",
    )


@pytest.mark.parametrize("indent", [None, 2])
def test_a_list_that_ends_anywhere_gives_its_whole_items(indent: int | None) -> None:
    data = document(*({"n": n, "text": "é"} for n in range(3)), indent=indent).encode()
    start = data.index(b"[")
    for end in range(start, data.index(b"]") + 1):
        for rest in b"", b"\0" * 20:
            found, items = listed(data[:end] + rest)
            assert [item.n for item in found] == [*range(data[start:end].count(b"}"))]
            assert items.truncated


@pytest.mark.parametrize(
    "bad",
    ['"no number"', "1 2", "[" * 100_000, "9" * 5000, '"' + "x" * (2 * MAX_VALUE_CHARS) + '"'],
    ids=["type", "syntax", "depth", "number", "size"],
)
@pytest.mark.low_thresholds
def test_a_bad_item_is_counted_and_the_next_ones_are_read(bad: str) -> None:
    text = document({"n": 1}, {"n": 777}, {"n": 3}).replace("777", bad)
    found, items = listed(text.encode(), 1 << 17)
    assert (found, items.skipped, items.truncated) == ([Item(1), Item(3)], 1, False)


@pytest.mark.parametrize("indent", [None, 2])
def test_items_behind_the_end_of_a_list_are_not_lost_silently(indent: int | None) -> None:
    whole = document({"n": 1}, {"n": 2}, indent=indent)
    counted = whole.removesuffix("}") + ', "count": 123456789}\n'
    assert not listed(counted.encode())[1].truncated
    for text in whole + whole, "}],".join(whole.rsplit("},", 1)):
        assert listed(text.encode())[1].truncated


@pytest.mark.parametrize("size", [1_000, 1 << 16])
def test_a_list_without_indentation_is_divided_only_between_its_items(size: int) -> None:
    wanted = [Item(n, '}, {"n": 0}, {' * (n % 5)) for n in range(3_000)]
    written = [{"n": item.n, "text": item.text, "inner": [{}] * (item.n % 12)} for item in wanted]
    written.insert(1_500, {"n": "no number"})
    found, items = listed(document(*written, indent=None).encode(), size)
    assert (found, items.skipped, items.truncated) == (wanted, 1, False)


def test_half_an_emoji_does_not_lose_its_message() -> None:
    text = document({"n": 1, "text": "cut HALF"}).replace("HALF", "\\ud83d")
    assert listed(text.encode())[0] == [Item(1, "cut ?")]
