"""Search finds the beginning of text files, for as long as their message has them."""

import asyncio
import re
from collections.abc import AsyncIterator
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import search
from hearth.actions.messages.indexing import file_text
from hearth.actions.messages.render import decode_messages
from hearth.actions.messages.search import clear_search_index
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.text_files import TEXT_EXTENSIONS
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.record import encode_record
from hearth.core.messages.search.index import IndexProgress
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import post, uploaded_file
from tests.support.actions.erasure import remains
from tests.support.actions.messages import result_ids
from tests.support.actions.moves import move
from tests.support.actions.retention import run_for, set_rule
from tests.support.paths import ROOT


async def send(app: AppHarness, *contents: bytes, who: int = BOB, **file: Any) -> int:
    uploads = [
        await uploaded_file(app, f"files[{number}]", data, **file)
        for number, data in enumerate(contents)
    ]
    sent = await post(app, *uploads, who=who, content="attached")
    app.clock.seconds += 10
    return int(sent["id"])


async def find(app: AppHarness, text: str, who: int = ANN) -> list[int]:
    await result_ids(app)  # A cluster indexes a guild at its first search.
    await file_text.index_new_files(app.leader)
    return await result_ids(app, who, content=text)


async def test_files_are_read_as_people_save_them(app: AppHarness) -> None:
    text = "first\r\n\x1b[31mGrüße\x1b[0m aus 東京"
    encodings = "utf-8", "utf-8-sig", "utf-16"
    saved = [*map(text.encode, encodings), f"\ufeff{text}".encode("utf-16-be")]
    saved.append(text.encode() + b" stray \xff byte")
    ids = [await send(app, data, filename="app.log.1", content_type=None) for data in saved]
    legacy = await send(app, "first Straße".encode("cp1252"))
    await send(app, b"first\0\1\2\3")
    await send(app, b"first", filename="a.zip", content_type="application/zip")
    assert await find(app, '"first grüße" gruesse 東京') == ids[::-1]
    assert await find(app, "strasse") == [legacy]
    assert await find(app, "first") == [legacy, *ids[::-1]]


async def test_the_text_follows_its_message(app: AppHarness) -> None:
    id = await send(app, b"kiln", b"glaze")
    at = {"channel_id": TEXT, "message_id": id}
    assert await find(app, "attached kiln glaze") == [id]
    await clear_search_index(app.leader)
    assert await find(app, "kiln") == [id]
    _, kept = (await app.call("get_message", BOB, **at))["attachments"]
    await app.call("update_message", BOB, {"attachments": [{"id": kept["id"]}]}, **at)
    assert await find(app, "kiln") == []
    assert await find(app, "glaze") == [id]
    await app.call("delete_message", BOB, **at)
    assert await find(app, "glaze") == []


async def test_readers_follow_a_move_and_a_forward(app: AppHarness) -> None:
    id = await send(app, b"kiln", who=ANN)
    assert await find(app, "kiln", who=BOB) == [id]
    await move(app, [id], to=HIDDEN, who=ANN)
    assert await find(app, "kiln") == [id]
    assert await find(app, "kiln", who=BOB) == []
    source = {"type": 1, "channel_id": str(HIDDEN), "message_id": str(id)}
    forward = await post(app, who=ANN, message_reference=source)
    assert await find(app, "kiln", who=BOB) == [int(forward["id"])]


@pytest.mark.parametrize("cause", ["deletion", "erasure", "message_days", "file_days"])
async def test_no_word_outlives_its_file(app: AppHarness, cause: str) -> None:
    id = await send(app, b"zqkiln0")
    source = {"type": 1, "channel_id": str(TEXT), "message_id": str(id)}
    await post(app, who=ANN, message_reference=source)
    assert len(await find(app, "zqkiln0")) == 2
    if cause == "deletion":
        await app.call("delete_message", BOB, channel_id=TEXT, message_id=id)
    elif cause == "erasure":
        await operate(app, "delete_user", "bob", purge=True)
    else:
        await set_rule(app, TEXT, **{cause: 1})
        await run_for(app, 2)
    assert await remains(app) == {}
    assert await find(app, "zqkiln0") == []


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_an_upgrade_reads_the_files_of_old_messages(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as release:
        release.setattr("hearth.core.messages.search.index.list_text_files", lambda _: [])
        id = await send(app, b"kiln")
        assert await find(app, "kiln") == []
    index = app.leader.search.index_of(0)
    await index.put((), (), IndexProgress((await index.progress()).cursor, renewing=True))
    assert await find(app, "kiln") == [id]


async def test_imported_files_are_read(app: AppHarness) -> None:
    sent_id = await send(app, b"kiln")
    assert await find(app, "kiln") == [sent_id]
    (sent,) = decode_messages(await app.log.fetch([(TEXT, sent_id)]))
    imported = replace(sent, id=sent_id - 1)
    entry = LogEntry(EntryKind.IMPORT, TEXT, imported.id, encode_record(imported))
    await app.leader.append(await app.leader.load_aggregate(GUILD), entry)
    assert await find(app, "kiln") == [sent_id, imported.id]


@pytest.mark.parametrize("change", ["update_message", "delete_message"])
async def test_a_removal_during_the_read_wins(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, change: str
) -> None:
    id = await send(app, b"kiln", b"glaze")
    at = {"channel_id": TEXT, "message_id": id}
    _, kept = (await app.call("get_message", BOB, **at))["attachments"]
    body = {"attachments": [{"id": kept["id"]}]} if change == "update_message" else None
    store_words = file_text._store_words

    async def change_first(*arguments: Any) -> None:
        monkeypatch.setattr(file_text, "_store_words", store_words)
        await app.call(change, BOB, body, **at)
        await search.catch_up(app.leader)
        await store_words(*arguments)

    monkeypatch.setattr(file_text, "_store_words", change_first)
    assert await find(app, "kiln") == []
    assert await find(app, "glaze") == ([id] if body else [])


async def test_slow_and_missing_files_wait_without_blocking_others(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    slow, missing = await send(app, b"slow kiln"), await send(app, b"missing kiln", b"glaze")
    other = await send(app, b"kiln")
    read = app.leader.blobs.read

    async def fail(*arguments: Any) -> AsyncIterator[bytes]:
        async for chunk in read(*arguments):
            if b"missing" in chunk:
                raise BlobNotFoundError
            if b"slow" in chunk:
                await asyncio.Event().wait()
            yield chunk

    with monkeypatch.context() as patch:
        patch.setattr(app.leader.blobs, "read", fail)
        patch.setattr(file_text, "READ_TIMEOUT_S", 0.2)
        assert await find(app, "kiln") == [other]
        await file_text.retry_failed_files(app.leader)
        assert await find(app, "glaze") == [missing]
    await file_text.retry_failed_files(app.leader)
    assert await find(app, "kiln") == [other, missing, slow]


async def test_a_message_and_an_author_have_a_budget(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(file_text, "MAX_FULL_MESSAGES", 1)
    log = b"start" + b" word" * 12_000 + b" middle" + b" word" * 2_000 + b" end"
    first, second = await send(app, log, b"small"), await send(app, log)
    other = await send(app, log, who=ANN)
    app.clock.seconds += 86_400
    next_day = await send(app, log)
    assert await find(app, "start") == [next_day, other, second, first]
    assert await find(app, "middle") == [next_day, other, first]
    assert await find(app, "end") == []


async def test_documents_are_the_files_that_the_grid_lacks(app: AppHarness) -> None:
    await send(app, b"1", filename="a.png", content_type="image/png", width=1, height=1)
    await send(app, b"2", filename="a.mp4", content_type="video/mp4")
    kinds = {"a.pdf": "application/pdf", "a.ts": "video/mp2t", "a.tiff": "image/tiff"}
    ids = [await send(app, b"3", filename=name, content_type=kinds[name]) for name in kinds]
    assert await result_ids(app, has="document") == ids[::-1]


async def test_a_link_in_a_cell_has_its_own_host(app: AppHarness) -> None:
    sent = await post(app, content="|a|b|\n|-|-|\n|https://a.test|b|")
    assert await result_ids(app, link_hostname="a.test") == [int(sent["id"])]


def test_the_client_previews_the_files_that_are_searched() -> None:
    source = (ROOT / "hearth/web/src/core/messages/media/text.ts").read_text()
    lists = re.findall(r'const (?:PLAIN|CODE) = ["`]([^"`]+)', source)
    assert {*" ".join(lists).split(), "jsonl"} == TEXT_EXTENSIONS
