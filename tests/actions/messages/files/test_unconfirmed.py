"""The first start after a repair keeps each attachment that a message may still have."""

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import attachments
from hearth.actions.messages.files.unconfirmed import settle_unconfirmed_files
from hearth.core.messages.files.attachments import UNCONFIRMED_READER
from hearth.core.messages.log import UNCONFIRMED_FILE_MARKER
from tests.support.actions.app import ANN, TEXT
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.retention import post


async def post_file(app):
    id = await post(app, "photo", file=b"photo")
    await app.run_job(attachments.step)
    return (await app.leader.metadata.message_files([id]))[0]


async def delete_message(app, file):
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=file.message_id)
    await app.run_job(attachments.step)


def unlink(file):
    """Return the row that a repair writes if the backup didn't know the file's message."""
    return replace(file, message_id=file.id)


def hide(file):
    return replace(file, reader_id=UNCONFIRMED_READER)


async def settle(app, *files):
    metadata = app.leader.metadata
    await app.leader.write([*map(hide, files)])
    await metadata.set_cursors({f"{UNCONFIRMED_FILE_MARKER}{file.id}": 0 for file in files})
    await settle_unconfirmed_files(app.leader)
    left = await metadata.files_by_id(file.id for file in files)
    hidden = {file.id for file in left if file.reader_id}
    assert (await metadata.markers(UNCONFIRMED_FILE_MARKER)).keys() == hidden
    return left


@pytest.mark.low_thresholds
async def test_only_the_files_of_existing_messages_stay(app):
    kept, kept_early, deleted, deleted_early = [await post_file(app) for _ in range(4)]
    await delete_message(app, deleted)
    await delete_message(app, deleted_early)
    files = await settle(app, kept, unlink(kept_early), deleted, unlink(deleted_early))
    assert {*files} == {kept, kept_early}


async def test_a_file_finds_a_distant_message(app):
    id = await post(app, "old")
    for _ in range(101):
        await post(app, "newer")
    uploads = [await uploaded_file(app, data=b"photo")]
    await app.call("update_message", ANN, {}, channel_id=TEXT, message_id=id, uploads=uploads)
    await app.run_job(attachments.step)
    (file,) = await app.leader.metadata.message_files([id])
    assert await settle(app, unlink(file)) == [file]


async def test_a_corrupt_message_keeps_its_file(app, monkeypatch):
    file = await post_file(app)
    corrupt = set()  # Like LMDB's log, this one learns of a bad checksum only from a read.
    monkeypatch.setattr(app.leader.log, "_get", lambda *key: corrupt.add(key))
    monkeypatch.setattr(app.leader.log, "is_lost", lambda *key: key in corrupt)
    assert await settle(app, file) == [hide(file)]


async def test_a_file_is_hidden_while_its_message_may_be_in_a_gap(app, monkeypatch):
    file = await post_file(app)
    await delete_message(app, file)
    monkeypatch.setattr(app.leader.log, "gaps", lambda _: [(file.message_id, file.message_id)])
    assert await settle(app, unlink(file)) == [hide(unlink(file))]
    monkeypatch.undo()
    await settle_unconfirmed_files(app.leader)
    assert await app.leader.metadata.files_by_id([file.id]) == []


async def test_a_file_that_was_never_sent_is_deleted(app):
    assert await settle(app, replace(await post_file(app), message_id=None)) == []
