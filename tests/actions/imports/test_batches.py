"""Small threads share a batch, and each is imported as if it were alone."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.imports import channel_importer, tasks
from hearth.core.imports.foreign import ForeignAttachment, ForeignEmoji
from hearth.core.messages.record import decode_record
from tests.support.actions.fake_source import OLD, TALK, old_id
from tests.support.actions.import_runs import ImportEnv, losses, move, single_process
from tests.support.samples.images import still

__all__ = ["move"]

EXPORT = {"kind": "slack", "path": "old.zip"}


def add_threads(move: ImportEnv, count: int) -> list[int]:
    """Leave only archived threads. The one at index `i` has messages `2 * i` and `2 * i + 1`."""
    old, ids = move.old, [OLD + 100 + i for i in range(count)]
    old.said.clear()
    old.side = [replace(old.side[0], id=id) for id in ids]
    for i, id in enumerate(ids):
        old.say(id, [2 * i, 2 * i + 1])
    return ids


@single_process
async def test_many_threads_take_few_transactions(move: ImportEnv) -> None:
    threads = add_threads(move, 30)
    assert (await move.whole(**EXPORT))["done"]["messages"] == 60
    for i, thread in enumerate(threads):
        assert await move.ids(thread) == [old_id(2 * i), old_id(2 * i + 1)]
    assert move.runtime.log.last_row() < 10
    assert (await move.whole(**EXPORT))["done"]["messages"] == 0


@single_process
async def test_a_pause_keeps_written_threads_and_rereads_waiting_ones(
    move: ImportEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(channel_importer, "CONVERT_BATCH_SIZE", 6)
    threads = add_threads(move, 8)
    move.old.pages_left = 5
    await move.check(**EXPORT)
    await move.step("start", owner="dan")
    await move.old.held.wait()
    assert (await move.step("pause"))["done"]["messages"] == 6
    move.old.pages_left = 5  # Reading from the start would need more.
    await move.step("resume")
    assert (await move.rested())["done"]["messages"] == 16
    assert [id for thread in threads for id in await move.ids(thread)] == [*map(old_id, range(16))]


@single_process
async def test_a_crash_before_the_checkpoint_neither_loses_nor_doubles(
    move: ImportEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def lose_checkpoint(_: Any) -> int:
        return 0

    monkeypatch.setattr(channel_importer, "CONVERT_BATCH_SIZE", 6)
    threads = add_threads(move, 8)
    move.old.pages_left = 5
    await move.check(**EXPORT)
    with monkeypatch.context() as patch:
        patch.setattr(channel_importer.ChannelImporter, "_checkpoint", lose_checkpoint)
        await move.step("start", owner="dan")
        await move.old.held.wait()
        await tasks.stop_import_tasks(move.runtime)
    await move.consume()
    await move.app.call("delete_message", move.owner, channel_id=threads[1], message_id=old_id(3))
    await move.step("pause")
    move.old.released.set()
    await move.step("resume")
    done = await move.rested()
    assert (done["done"]["messages"], done["losses"]) == (15, [])
    stored = [id for thread in threads for id in await move.ids(thread)]
    assert stored == [old_id(number) for number in range(16) if number != 3]


@single_process
async def test_a_thread_deleted_before_the_checkpoint_stops_nothing(
    move: ImportEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(channel_importer, "CONVERT_BATCH_SIZE", 6)
    deleted, *others = add_threads(move, 8)
    move.old.pages_left = 5
    await move.check(**EXPORT)
    await move.step("start", owner="dan")
    await move.old.held.wait()
    await move.app.call("delete_channel", move.owner, channel_id=deleted)
    move.old.released.set()
    assert (await move.rested())["state"] == "done"
    stored = [id for thread in others for id in await move.ids(thread)]
    assert stored == [*map(old_id, range(2, 16))]


@single_process
async def test_threads_can_have_the_same_emoji_and_file(move: ImportEnv) -> None:
    threads = add_threads(move, 2)
    move.old.files = {"png": still(), "a": b"minutes"}
    emoji = ForeignEmoji(id=OLD + 77, url="png")
    file = ForeignAttachment(id=old_id(9), filename="a.txt", url="a")
    for number, thread in enumerate(threads, start=10):
        move.old.say(thread, [number], emojis=[emoji], attachments=[file])
    assert (await move.whole(**EXPORT))["state"] == "done"
    for thread in threads:
        (record,) = await move.runtime.log.page(thread, 1)
        row = await move.runtime.metadata.file(decode_record(record).attachments[0].id)
        assert row is not None
        assert row.channel_id == thread


@single_process
async def test_only_the_first_thread_gets_a_repeated_id(move: ImportEnv) -> None:
    first, second = add_threads(move, 2)
    move.old.say(second, [0])
    assert losses(await move.whole(**EXPORT)) == {"message_id_taken": 1}
    assert await move.ids(first) == [old_id(0), old_id(1)]
    assert await move.ids(second) == [old_id(2), old_id(3)]


@single_process
async def test_a_link_finds_the_file_in_the_previous_thread(move: ImportEnv) -> None:
    first, second = add_threads(move, 2)
    move.old.files["a"] = b"minutes"
    file = ForeignAttachment(id=old_id(11), filename="a.txt", url="a")
    move.old.say(first, [10], attachments=[file])
    url = f"https://cdn.discordapp.com/attachments/{TALK}/{file.id}/a.txt"
    move.old.say(second, [12], content=url)
    assert losses(await move.whole(**EXPORT)) == {}
    (record,) = await move.runtime.log.page(second, 1)
    assert decode_record(record).content.endswith(f"/{OLD}/{first}/{old_id(10)}")
