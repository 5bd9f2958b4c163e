"""The attachments of encrypted messages."""

from base64 import b64decode

import pytest
from msgspec.structs import replace

from hearth.actions.messages.create import create_message
from hearth.core.e2ee.ciphertext import OPAQUE_TYPE
from hearth.core.errors import ENCRYPTED_ONLY, FILE_TOO_LARGE, INVALID_FORM, ApiError
from hearth.core.operations import Principal
from hearth.runtime.dispatch import authorize_upload
from tests.support.actions.app import ANN
from tests.support.actions.conversations import Conversation, dm, encrypt, plain
from tests.support.e2ee import Keys

__all__ = ["dm", "plain"]


def age_file(size: int = 5) -> bytes:
    return b64decode(encrypt("x" * size, [Keys(ANN)]))


async def test_size_limits_apply_to_the_plain_file_and_type_limits_to_none(
    dm: Conversation,
) -> None:
    settings = dm.app.leader.settings
    settings.media = replace(settings.media, file_bytes=200_000, allowed=("image/*",))
    sent = await dm.send(attachments=[await dm.upload(age_file(200_000))])
    [file] = sent["attachments"]
    assert (file["filename"], file["content_type"]) == ("3f9a.age", OPAQUE_TYPE)
    too_large = {"files": [{"filename": "3f9a.age", "file_size": 202_000}]}
    await dm.refused(FILE_TOO_LARGE, "create_attachments", ANN, too_large)


async def test_a_plain_file_or_name_is_refused(plain: Conversation) -> None:
    early = await plain.upload(b"word")
    await plain.post_roster()
    await plain.refused(INVALID_FORM, "create_message", ANN, plain.seal(attachments=[early]))
    named = {"files": [{"filename": "word.png", "file_size": 4}]}
    await plain.refused(ENCRYPTED_ONLY, "create_attachments", ANN, named)
    with pytest.raises(ApiError) as caught:
        await plain.upload(b"word")
    assert "FILE_NOT_ENCRYPTED" in str(caught.value.body)


async def test_a_file_cannot_come_with_its_message(dm: Conversation) -> None:
    sender = Principal(kind="user", user_id=ANN)
    with pytest.raises(ApiError) as caught:
        await authorize_upload(dm.app.entry, create_message, sender, {"channel_id": dm.id})
    assert caught.value.error is ENCRYPTED_ONLY


async def test_only_an_encrypted_message_has_twenty_files(plain: Conversation) -> None:
    files = [await plain.upload(b"word") for _ in range(11)]
    await plain.refused(INVALID_FORM, "create_message", ANN, {"attachments": files})
    await plain.post_roster()
    files = [await plain.upload(age_file()) for _ in range(21)]
    await plain.refused(INVALID_FORM, "create_message", ANN, plain.seal(attachments=files))
    sent = await plain.send(attachments=files[:20])
    assert len(sent["attachments"]) == 20
    for kept in (sent["attachments"][:11], []):
        edit = plain.seal(attachments=[{"id": file["id"]} for file in kept])
        edited = await plain.call("update_message", ANN, edit, message_id=int(sent["id"]))
        assert edited["attachments"] == kept
