"""Reports of encrypted messages."""

from base64 import b64decode
from typing import Any

import pytest

from tests.support.actions.app import ANN, BOB, TEXT
from tests.support.actions.conversations import Conversation, dm, plain
from tests.support.actions.operator import operate
from tests.support.e2ee import Keys

__all__ = ["dm", "plain"]


async def report(dm: Conversation, message: Any, signed: str) -> Any:
    """Report Ann's message as Bob, and return the only quote that the operator gets."""
    body = {"category": "spam", "signed": signed}
    await dm.call("report_message", BOB, body, message_id=int(message["id"]))
    [filed] = (await operate(dm.app, "list_reports_as_operator"))["reports"]
    [quote] = filed["context"]
    return quote


async def test_a_report_discloses_one_verified_message_with_its_files(plain: Conversation) -> None:
    old = await plain.call("create_message", ANN, {"content": "before"})
    await plain.post_roster(start=old["id"])
    file = await plain.upload(b64decode(plain.seal()["ciphertext"]))
    message, signed = await plain.send(attachments=[file]), plain.sign(ANN, "word")
    await plain.send()
    await plain.publish(ANN)  # A new key is no escape.
    quote = await report(plain, message, signed)
    assert (quote["content"], quote["is_verified"], quote["signed"]) == ("word", True, signed)
    assert [each["filename"] for each in quote["attachments"]] == ["3f9a.age"]

    [filed] = (await operate(plain.app, "list_reports_as_operator"))["reports"]
    await operate(plain.app, "decide_report_as_operator", report=filed["id"], state="dismissed")
    [filed] = (await operate(plain.app, "list_reports_as_operator", decided=True))["reports"]
    assert filed["context"][0]["is_verified"]
    assert "signed" not in filed["context"][0]


@pytest.mark.parametrize("forgery", ["text", "channel", "author", "key", "type", "none"])
async def test_a_failed_check_files_it_as_unverified(dm: Conversation, forgery: str) -> None:
    message = await dm.send()
    signed = {
        "text": dm.sign(ANN, "kind").replace("kind", "word"),
        "channel": dm.keys[ANN].sign("hearth.message.1", TEXT, content="word"),
        "author": dm.sign(BOB, "word"),
        "key": Keys(ANN).sign("hearth.message.1", dm.id, content="word"),
        "type": dm.roster(content="word"),
        "none": "",
    }[forgery]
    quote = await report(dm, message, signed)
    assert quote["is_verified"] is False
    assert quote["content"] == ("" if forgery in ("type", "none") else "word")
    assert (await report(dm, message, dm.sign(ANN, "word")))["is_verified"]
    assert (await report(dm, message, signed))["is_verified"]


async def test_text_that_only_browsers_accept_is_verified(dm: Conversation) -> None:
    quote = await report(dm, await dm.send(), dm.sign(ANN, "word\ud800", at=10**30))
    assert (quote["content"], quote["is_verified"]) == ("word?", True)
