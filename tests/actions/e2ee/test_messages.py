"""Sending, editing and scheduling in an encrypted conversation."""

import json
from base64 import b64decode
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
from msgspec.structs import replace

from hearth.actions.messages.indexing.documents import build_documents
from hearth.actions.messages.render import try_fetch_message
from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.operator.export_contents import write_export
from hearth.core.e2ee import allowlist
from hearth.core.e2ee.ciphertext import PLACEHOLDER
from hearth.core.errors import (
    CANNOT_MESSAGE_USER,
    ENCRYPTED_ONLY,
    INVALID_FORM,
    KEYS_CHANGED,
    NOT_ENCRYPTED,
    NOT_THE_AUTHOR,
)
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import timestamp
from hearth.net.outbound.push.payload import build_web_push_payload
from tests.support.actions.app import ANN, BOB, TEXT
from tests.support.actions.conversations import Conversation, dm, encrypt, plain
from tests.support.actions.digests import DigestEnv, post
from tests.support.actions.push import DeviceEnv, phones
from tests.support.e2ee import Keys, base64, pyrage

__all__ = ["dm", "phones", "plain", "post"]

HOUR_S = 3600


async def test_a_ciphertext_is_stored_edited_and_deleted(dm: Conversation) -> None:
    first = await dm.send(BOB)
    reference = {"message_id": first["id"], "channel_id": str(dm.id), "type": 0}
    body = dm.seal(message_reference=reference, flags=4096, last_read_id=first["id"], content="")
    sent = await dm.call("create_message", ANN, body)
    assert (sent["content"], sent["ciphertext"]) == (PLACEHOLDER, body["ciphertext"])
    assert sent["referenced_message"]["ciphertext"] == first["ciphertext"]
    id, edit = int(sent["id"]), dm.seal()
    await dm.refused(NOT_THE_AUTHOR, "update_message", BOB, edit, message_id=id)
    await dm.call("update_message", ANN, edit, message_id=id)
    await dm.call("add_my_message_reaction", BOB, message_id=id, emoji_name="👍")
    await dm.call("create_pin", BOB, message_id=id)
    edited = await dm.call("get_message", BOB, message_id=id)
    assert edited["ciphertext"] == edit["ciphertext"]
    assert edited["edited_timestamp"]
    leader = dm.app.leader_of(dm.id)
    stored = await try_fetch_message(leader, dm.id, id)
    assert stored
    assert stored.content == ""
    assert await build_documents(leader, [stored], ()) == []
    await dm.call("delete_message", message_id=id)
    assert await try_fetch_message(leader, dm.id, id) is None


async def test_a_changed_card_or_roster_stops_sends_and_edits(dm: Conversation) -> None:
    id, outdated = int((await dm.send())["id"]), dm.seal()
    await dm.publish(BOB)
    await dm.refused(KEYS_CHANGED, "create_message", ANN, outdated)
    await dm.refused(KEYS_CHANGED, "update_message", ANN, outdated, message_id=id)
    await dm.post_roster()
    await dm.refused(KEYS_CHANGED, "create_message", ANN, outdated)
    await dm.refused(KEYS_CHANGED, "create_message", ANN, dm.seal(roster=None))
    await dm.send()


async def test_a_block_holds(dm: Conversation) -> None:
    await dm.app.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    await dm.refused(CANNOT_MESSAGE_USER, "create_message", ANN, dm.seal())


async def test_only_an_age_file_passes(dm: Conversation) -> None:
    readers = [Keys(ANN) for _ in range(11)]
    for ciphertext in (
        base64(b"plain words"),
        base64(pyrage.passphrase.encrypt(b"hi", "pass")[:200]),
        encrypt("hi", readers),
    ):
        await dm.refused(INVALID_FORM, "create_message", ANN, dm.seal(ciphertext=ciphertext))
    await dm.send(ciphertext=encrypt("hi", readers[:10]))


async def test_a_ciphertexts_size_follows_the_length_of_messages(dm: Conversation) -> None:
    id = int((await dm.send(text="😀" * 4000 + "x" * 15_000))["id"])
    body = dm.seal("😀" * 16_000)
    await dm.refused(INVALID_FORM, "create_message", ANN, body)
    await dm.refused(INVALID_FORM, "update_message", ANN, body, message_id=id)
    await dm.refused(INVALID_FORM, "schedule_message", ANN, scheduling(dm, **body))
    for leader in dm.app.leaders:
        leader.settings.limits = replace(leader.settings.limits, message_length=16_000)
    await dm.call("create_message", ANN, body)


async def test_a_plain_channel_refuses_a_ciphertext(plain: Conversation) -> None:
    await plain.refused(NOT_ENCRYPTED, "create_message", ANN, plain.seal())
    await plain.app.expect_error(
        NOT_ENCRYPTED, "create_message", ANN, plain.seal(), channel_id=TEXT
    )


async def test_nothing_with_text_passes_beside_a_ciphertext(dm: Conversation) -> None:
    id = int((await dm.send())["id"])
    poll = {"question": {"text": "word"}, "answers": [{"poll_media": {"text": "word"}}]}
    await dm.refused(KEYS_CHANGED, "create_message", ANN, {"content": "word"})
    for fields in (
        {"content": "word"},
        {"embeds": [{"title": "word"}]},
        {"poll": poll},
        {"roll": True},
        {"character_id": "1"},
        {"message_reference": {"type": 1, "message_id": str(id)}},
        {"attachments": [{"id": "0", "description": "word"}]},
        {"attachments": [{"id": "0", "filename": "word.png"}]},
    ):
        await dm.refused(ENCRYPTED_ONLY, "create_message", ANN, dm.seal(**fields))
    await dm.refused(ENCRYPTED_ONLY, "update_message", ANN, dm.seal(content="word"), message_id=id)


async def test_an_old_plain_message_gains_nothing(plain: Conversation) -> None:
    id = int((await plain.call("create_message", ANN, {"content": "old"}))["id"])
    await plain.post_roster(start=str(id))
    for body in ({"content": "word"}, {"embeds": [{"title": "word"}]}, {"sticker_ids": ["1"]}):
        await plain.refused(ENCRYPTED_ONLY, "update_message", ANN, body, message_id=id)
    await plain.refused(NOT_ENCRYPTED, "update_message", ANN, plain.seal(), message_id=id)
    assert (await plain.call("update_message", ANN, {"flags": 4}, message_id=id))["flags"] == 4


async def test_unlisted_operations_are_closed(dm: Conversation) -> None:
    id = int((await dm.send())["id"])
    forward = {"message_reference": {"type": 1, "channel_id": str(dm.id), "message_id": str(id)}}
    dm.app.take_events()
    await dm.app.expect_error(ENCRYPTED_ONLY, "create_message", ANN, forward, channel_id=TEXT)
    await dm.refused(ENCRYPTED_ONLY, "put_page", ANN, {"role_ids": []}, message_id=id)
    await dm.refused(ENCRYPTED_ONLY, "request_encryption")


def test_the_allowlist_names_only_real_operations() -> None:
    tables = allowlist.FIELDS_WITH_CIPHERTEXT, allowlist.FIELDS_WITHOUT_CIPHERTEXT
    assert allowlist.WITHOUT_TEXT.union(*tables) <= OPERATIONS.keys()


def scheduling(conversation: Conversation, **fields: Any) -> dict[str, Any]:
    later = timestamp(conversation.app.leader.wall_ms() + HOUR_S * 1000)
    return {"channel_id": str(conversation.id), "scheduled_at": later, **fields}


async def send_due(conversation: Conversation) -> list[Any]:
    """Send what is due in an hour, and return the messages that stay scheduled."""
    conversation.app.clock.seconds += HOUR_S
    await conversation.app.run_job(send_due_messages)
    return await conversation.app.call("list_scheduled_messages", ANN)


@pytest.mark.parametrize("has_header", [False, True])
@pytest.mark.parametrize("name", ["create_message", "schedule_message"])
async def test_a_retry_has_another_ciphertext_but_no_second_effect(
    dm: Conversation, name: str, has_header: bool
) -> None:
    fields = scheduling(dm) | ({} if has_header else {"nonce": "7", "enforce_nonce": True})
    params = {"idempotency_key": "7"} if has_header else {}
    await dm.refused(KEYS_CHANGED, name, ANN, dm.seal(roster="outdated", **fields), **params)
    first = await dm.call(name, ANN, dm.seal(**fields), **params)
    await dm.publish(BOB)
    retries = [await dm.call(name, ANN, dm.seal(**fields), **params)]
    await dm.post_roster()
    retries.append(await dm.call(name, ANN, dm.seal(**fields), **params))
    assert retries == [first, first]
    assert len(await dm.messages() + await dm.app.call("list_scheduled_messages", ANN)) == 1


async def test_a_scheduled_message_is_held_until_it_has_the_current_roster(
    dm: Conversation,
) -> None:
    app = dm.app
    id = int((await app.call("schedule_message", ANN, dm.seal(**scheduling(dm))))["id"])
    outdated = dm.seal()
    await dm.publish(BOB)
    [held] = await send_due(dm)
    assert held["error"]["code"] == KEYS_CHANGED.code
    app.take_events()
    await app.expect_error(KEYS_CHANGED, "update_scheduled_message", ANN, outdated, scheduled_id=id)
    await dm.post_roster()
    edit = dm.seal()
    await app.call("update_scheduled_message", ANN, edit, scheduled_id=id)
    assert await send_due(dm) == []
    assert [each["ciphertext"] for each in await dm.messages()] == [edit["ciphertext"]]


async def test_a_plain_scheduled_message_is_held_after_the_start(plain: Conversation) -> None:
    app, body = plain.app, scheduling(plain, content="word")
    id = int((await app.call("schedule_message", ANN, body))["id"])
    await plain.post_roster()
    await plain.refused(KEYS_CHANGED, "schedule_message", ANN, body)
    await plain.refused(ENCRYPTED_ONLY, "schedule_message", ANN, plain.seal(**body))
    [held] = await send_due(plain)
    assert (held["content"], held["error"]["code"]) == ("word", ENCRYPTED_ONLY.code)
    for edit in ({"content": "more"}, plain.seal(content="more")):
        await plain.refused(ENCRYPTED_ONLY, "update_scheduled_message", ANN, edit, scheduled_id=id)
    await app.call("update_scheduled_message", ANN, plain.seal(), scheduled_id=id)
    assert await send_due(plain) == []
    assert [each["content"] for each in await plain.messages()] == [PLACEHOLDER]


async def test_an_interrupted_send_is_not_mistaken_for_another_message(dm: Conversation) -> None:
    await dm.app.call("schedule_message", ANN, dm.seal(**scheduling(dm)))
    leader = dm.app.leader_of(ANN)
    [row] = await leader.metadata.scheduled_messages(ANN)
    await leader.write([replace(row, tried_at_ms=leader.wall_ms())])
    await dm.send()
    assert await send_due(dm) == []
    assert len(await dm.messages()) == 2


async def test_a_push_has_a_placeholder_for_the_device(dm: Conversation, phones: DeviceEnv) -> None:
    sent = await dm.send()
    [(to, notice)] = await phones.notices(later_s=60)
    assert (to, notice.body) == (BOB, "New message")
    push = json.loads(build_web_push_payload(notice, "", 3000))
    assert push["mutable"]
    assert push["notification"]["navigate"].endswith(f"{dm.id}/{sent['id']}")
    data = {"kind": "dm", "encrypted": True, "placeholder": "New message"}
    assert push["notification"]["data"] == data
    assert b"encrypted" not in build_web_push_payload(notice, "", 3000, text=False)


async def test_an_email_has_no_text(dm: Conversation, post: DigestEnv) -> None:
    sent = await dm.send()
    [(to, text)] = await post.later(20)
    assert (to, "ann: New message" in text, "1 direct message" in text) == ("bob", True, True)
    assert f"{dm.id}/{sent['id']}" in text


async def test_a_request_for_encryption_notifies(plain: Conversation, phones: DeviceEnv) -> None:
    await plain.call("request_encryption")
    [(to, notice)] = await phones.notices(later_s=60)
    assert (to, notice.body) == (BOB, "Asked to encrypt this conversation")


async def test_a_request_for_encryption_is_emailed(plain: Conversation, post: DigestEnv) -> None:
    await plain.call("request_encryption")
    [(to, text)] = await post.later(20)
    assert (to, "ann: Asked to encrypt this conversation" in text) == ("bob", True)


async def test_an_export_has_own_messages_as_age_files(dm: Conversation, tmp_path: Path) -> None:
    await dm.send(BOB)
    sent = await dm.send(ANN, text="word")
    await write_export(dm.app.leader_of(ANN), ANN, tmp_path / "export.zip")
    with ZipFile(tmp_path / "export.zip") as archive:
        [name] = [name for name in archive.namelist() if name.startswith("encrypted/")]
        assert name == f"encrypted/{sent['id']}.age"
        assert archive.read(name) == b64decode(sent["ciphertext"])
        assert pyrage.decrypt(archive.read(name), [dm.keys[ANN].identity]) == b"word"
