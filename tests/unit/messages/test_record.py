"""The stored form of messages: all earlier forms can be read, and the current form is fixed."""

import contextlib
import struct

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import structs

from hearth.core.bots.interactions.message_metadata import InteractionRecord
from hearth.core.imports.claims.models import AuthorReassignment
from hearth.core.messages.characters import PostedCharacter
from hearth.core.messages.dice import DiceTerm
from hearth.core.messages.expressions.stickers import StickerItem
from hearth.core.messages.forwards import Forward
from hearth.core.messages.models import CallRecord, Message, MessageReference, WebhookOrigin
from hearth.core.messages.pages import SharedPage
from hearth.core.messages.polls.models import Poll, PollAnswer
from hearth.core.messages.record import (
    CorruptRecordError,
    add_checksum,
    decode_record,
    encode_record,
    verify_checksum,
)
from tests.support.paths import GOLDEN_FORMATS
from tests.support.unit.records import FILES, FULL, PLAIN, PREVIEWED

MEDIA = structs.replace(
    PLAIN,
    attachments=(
        structs.replace(FILES.attachments[0], duration_ms=1500),
        structs.replace(FILES.attachments[1], animated=True),
    ),
)

STICKERS = structs.replace(
    MEDIA, stickers=(StickerItem(id=1 << 62, name="hello", format_type=4),) * 2
)

CALLED = structs.replace(
    PLAIN,
    type=3,
    content="",
    call=CallRecord(participants=(3, 1 << 62), ended_at_ms=1_764_000_000_456),
)

SPOKEN = structs.replace(
    PLAIN,
    flags=1 << 13,
    content="",
    attachments=(
        structs.replace(
            FILES.attachments[0], duration_ms=2000, content_type="audio/ogg", waveform="AAH/"
        ),
    ),
)


BUTTONS = structs.replace(
    PLAIN,
    components=b'[{"type":1,"id":1,"components":[{"type":2,"id":2,"style":1,"custom_id":"a",'
    b'"label":"A"}]}]',
)

ASKED = InteractionRecord(id=8, type=2, user_id=9, name="a b", command_type=2, target_id=1 << 62)
ANSWER = structs.replace(
    PLAIN,
    interaction=InteractionRecord(
        id=5, type=5, user_id=9, guild_id=6, trigger=ASKED, original_id=7
    ),
)

HOOKED = structs.replace(PLAIN, via=WebhookOrigin(3, 1 << 62, "Grüße", "a_0f"))

_ANSWERS = PollAnswer("Tee"), PollAnswer("", "wave", 1 << 62, animated=True)
POLLED = structs.replace(
    PLAIN,
    poll=Poll(
        question="Grüße?",
        answers=_ANSWERS,
        ends_at_ms=1 << 41,
        multiselect=True,
        counts=(0, 3),
        result_id=9,
    ),
)

FORWARDED = structs.replace(
    PLAIN,
    forward=Forward(
        type=19, created_at_ms=1 << 40, edited_at_ms=1 << 41, mentions=(4,), mention_roles=(5,)
    ),
)

CLAIMED = structs.replace(PLAIN, moves=(AuthorReassignment(1 << 60, 3, True, False),))

PAGE = SharedPage(id=1, role_ids=(2,), version_id=3, editor_id=4, editor_ids=(5, 4), widened_id=6)

PLAIN_KEY = struct.pack(">QQ", PLAIN.channel_id, PLAIN.id)

# Never remove a row or its file, because stored data of that form exists.
WRITTEN = {
    "message-v1-plain.bin": PLAIN,
    "message-v1-full.bin": FULL,
    "message-v1-plain-attachments.bin": PLAIN,
    "message-v1-attachments.bin": FILES,
    "message-v1-media.bin": MEDIA,
    "message-v1-plain-stickers.bin": PLAIN,
    "message-v1-stickers.bin": STICKERS,
    "message-v1-plain-call.bin": PLAIN,
    "message-v1-call.bin": CALLED,
    "message-v1-spoken.bin": SPOKEN,
    "message-v1-preview.bin": PREVIEWED,
    "message-v1-components.bin": BUTTONS,
    "message-v1-webhook.bin": HOOKED,
    "message-v1-interaction.bin": ANSWER,
    "message-v1-poll.bin": POLLED,
    "message-v1-poll-voters.bin": structs.replace(
        PLAIN, poll=structs.replace(POLLED.poll, voter_count=3)
    ),
    "message-v1-forward.bin": FORWARDED,
    "message-v1-claimed.bin": CLAIMED,
    "message-v1-public.bin": structs.replace(PLAIN, public=True),
    "message-v1-bridged.bin": structs.replace(PLAIN, bridge="inbound"),
    "message-v1-unread.bin": structs.replace(PLAIN, keeps_unread=True),
    "message-v1-own-time.bin": structs.replace(PLAIN, own_time_ms=1 << 41),
    "message-v1-page.bin": structs.replace(PLAIN, page=PAGE),
    "message-v1-character.bin": structs.replace(PLAIN, character=PostedCharacter(7, "Mira", "ab")),
    "message-v1-roll.bin": structs.replace(
        PLAIN, roll=(DiceTerm(sign=1, count=2, sides=6, keep=1, faces=(4, 2)),), roll_number=3
    ),
    "message-v1-ciphertext.bin": structs.replace(PLAIN, content="", ciphertext=b"age\x00\xff"),
    "message-v1-webhook-creator.bin": structs.replace(PLAIN, via=WebhookOrigin(3, creator_id=4)),
    "message-v1-greeting.bin": structs.replace(PLAIN, via=WebhookOrigin(3, is_greeting=True)),
    "message-v1-interaction-private.bin": structs.replace(
        PLAIN, interaction=InteractionRecord(id=5, type=5, user_id=9, trigger=ASKED, private=True)
    ),
    # The shortest array of version 1. It has only the fields without a default.
    "message-v1-short.bin": PLAIN,
}

FIELDS = len(Message.__struct_fields__)

# The current form begins with the fields of these. Add a file for each field that is appended.
TODAY = {
    "message-v1-plain-call.bin",
    "message-v1-call.bin",
    "message-v1-spoken.bin",
    "message-v1-preview.bin",
    "message-v1-components.bin",
    "message-v1-greeting.bin",
    "message-v1-interaction-private.bin",
    "message-v1-poll-voters.bin",
    "message-v1-forward.bin",
    "message-v1-claimed.bin",
    "message-v1-public.bin",
    "message-v1-bridged.bin",
    "message-v1-unread.bin",
    "message-v1-own-time.bin",
    "message-v1-page.bin",
    "message-v1-character.bin",
    "message-v1-roll.bin",
    "message-v1-ciphertext.bin",
}


@pytest.mark.parametrize("name", WRITTEN)
def test_every_earlier_form_can_be_read(name: str):
    assert decode_record((GOLDEN_FORMATS / name).read_bytes()) == WRITTEN[name]


def test_every_golden_file_is_tested():
    assert {file.name for file in GOLDEN_FORMATS.glob("message-*.bin")} == set(WRITTEN)


@pytest.mark.parametrize("name", sorted(TODAY))
def test_the_current_form_is_unchanged(name: str):
    record, golden = encode_record(WRITTEN[name]), (GOLDEN_FORMATS / name).read_bytes()
    # The bytes differ only in the length of the array, and in a null for each newer field.
    header = 3 if golden[1] == 0xDC else 1
    message = WRITTEN[name]
    count, values = FIELDS, structs.astuple(message)
    while count > Message.__struct_fields__.index("own_time_ms") and values[count - 1] is None:
        count -= 1
    newer = count - len(msgspec.msgpack.decode(golden[1:]))
    assert record == golden[:1] + b"\xdc\x00%c" % count + golden[1 + header :] + b"\xc0" * newer


def test_a_golden_file_has_the_last_field():
    files = [msgspec.msgpack.decode((GOLDEN_FORMATS / name).read_bytes()[1:]) for name in TODAY]
    assert any(len(fields) == FIELDS and fields[-1] is not None for fields in files)


def test_a_longer_array_of_a_later_version_can_be_read():
    fields = msgspec.to_builtins(FULL, builtin_types=(bytes,))
    later = msgspec.msgpack.encode([*fields, "new", {"and": "newer"}])
    assert decode_record(b"\x01" + later) == FULL


def test_every_shorter_array_is_read_with_defaults():
    fields = list(msgspec.structs.astuple(FULL))
    for count in range(5, len(fields) + 1):
        read = decode_record(b"\x01" + msgspec.msgpack.encode(fields[:count]))
        assert msgspec.structs.astuple(read)[:count] == tuple(fields[:count])
        assert msgspec.structs.astuple(read)[count:] == msgspec.structs.astuple(PLAIN)[count:]


@pytest.mark.parametrize(
    ("record", "says"),
    [
        (b"", "is empty"),
        (b"\x02" + encode_record(PLAIN)[1:], "version 2 is unknown"),
        (b"\x01", "damaged"),
        (b"\x01\x94\x01\x02\x03\x00", "damaged"),
        (b"\x01\x95\x01\x02\x03\x00\x05", "damaged"),
        (b"\x01\x95\x01\x02\x03\x00\xa1\xff", "damaged"),
        (encode_record(FULL)[:-1], "damaged"),
        (encode_record(FULL) + b"\x00", "damaged"),
    ],
)
def test_invalid_records_are_rejected(record: bytes, says: str):
    with pytest.raises(CorruptRecordError, match=says):
        decode_record(record)


ids = st.integers(0, (1 << 63) - 1)


@given(
    st.builds(
        Message,
        id=ids,
        channel_id=ids,
        author_id=ids,
        type=st.integers(0, 255),
        content=st.text(max_size=50),
        flags=st.integers(0, 1 << 20),
        edited_at_ms=st.none() | ids,
        tts=st.booleans(),
        mention_everyone=st.booleans(),
        mentions=st.lists(ids, max_size=3).map(tuple),
        mention_roles=st.lists(ids, max_size=3).map(tuple),
        embeds=st.none() | st.binary(max_size=50),
        reference=st.none() | st.builds(MessageReference, ids, ids, st.none() | ids),
    )
)
def test_random_messages_round_trip(message: Message):
    assert decode_record(encode_record(message)) == message


@given(st.binary(max_size=60))
def test_random_bytes_cause_no_other_error(noise: bytes):
    with contextlib.suppress(CorruptRecordError):
        decode_record(b"\x01" + noise)


def test_the_form_with_a_checksum_is_unchanged():
    stored = (GOLDEN_FORMATS / "stored-v2-plain.bin").read_bytes()
    assert (
        add_checksum(PLAIN_KEY, (GOLDEN_FORMATS / "message-v1-plain-call.bin").read_bytes())
        == stored
    )
    assert decode_record(verify_checksum(PLAIN_KEY, stored)) == PLAIN


def test_a_record_without_a_checksum_needs_its_own_key():
    assert verify_checksum(PLAIN_KEY, encode_record(PLAIN)) == encode_record(PLAIN)
    with pytest.raises(CorruptRecordError, match="says it is 1 of channel 2"):
        verify_checksum(struct.pack(">QQ", 2, 3), encode_record(PLAIN))


@given(st.binary(min_size=16, max_size=16), st.binary(max_size=60), st.data())
def test_a_checksum_finds_any_changed_bit(key: bytes, record: bytes, data: st.DataObject):
    stored = add_checksum(key, record)
    assert verify_checksum(key, stored) == record
    whole = key + stored
    at = data.draw(st.integers(0, len(whole) - 1))
    changed = bytearray(whole)
    changed[at] ^= data.draw(st.integers(1, 255))
    with pytest.raises(CorruptRecordError):
        verify_checksum(bytes(changed[:16]), bytes(changed[16:]))
