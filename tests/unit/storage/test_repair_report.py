"""How a repair describes the messages that it has lost, and which ones retention would keep."""

import pytest

from hearth.core.ids import first_id
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.sweeps import MessageSweep
from hearth.store.messages.gaps import MAX_KEY, Gap
from hearth.store.messages.tables import message_key
from hearth.store.repair.messages import _describe_gap

ID = first_id(1_760_000_000_000)
TIME = "2025-10-09 08:53:20 UTC"
KEY = message_key.pack(5, ID)


@pytest.mark.parametrize(
    ("gap", "text"),
    [
        (Gap(KEY, KEY + b"\0"), f"Lost message {ID} in #den, written {TIME}."),
        (Gap(b"", MAX_KEY, 0, ID), f"Messages may be lost in #den or #hall, written until {TIME}."),
        (
            Gap(KEY, message_key.pack(5, ID + 9), count=2),
            f"Lost 2 messages in #den, written from {TIME} to {TIME}.",
        ),
    ],
)
def test_a_gap_has_a_place_and_a_time(gap, text):
    assert _describe_gap(gap, {5: "#den", 6: "#hall"}) == text


@pytest.mark.parametrize(
    ("id", "type", "expires"),
    [(6, 0, True), (5, 0, False), (6, MessageType.THREAD_STARTER_MESSAGE, False)],
)
def test_a_repair_leaves_the_start_of_a_thread_to_retention(id, type, expires):
    message = Message(id=id, channel_id=5, author_id=1, type=type, content="")
    assert MessageSweep(channel_id=5).matches(message) == expires
