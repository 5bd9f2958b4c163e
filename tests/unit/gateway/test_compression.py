"""The size of a compressed event or response never depends on a secret in it."""

import gzip
import re
import zlib

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.json import encode

from hearth.actions.all import MODULES
from hearth.core.events.all import EVENTS
from hearth.core.operations import OPERATIONS
from hearth.net.compression.deflate import GAP, deflate_segment, gzip_json, splice_json
from hearth.net.compression.dictionary import DICTIONARY
from hearth.net.compression.policy import COMPRESSED_EVENTS, COMPRESSED_OPERATIONS, MAX_SECRETS
from hearth.net.gateway.websocket.codec import (
    PACKED,
    PLAIN,
    ZLIB,
    ZLIB_STREAM,
    Payload,
    ZstdStream,
    encode_frame,
)

assert MODULES

GUESS, OTHER = "9f86d081884c7d659a2feaa0", "Zx3-Qm_Lw7TbVn1RkYp5HsJu"
PLACES = [
    *(
        {name: "@"}
        for name in ("token", "session_id", "code", "credential", "client_secret", "email")
    ),
    {"token": 'a"\\ @'},
    {"secret_key": ["@"]},
    {"notes": {"1": "}] https://a.example/page", "2": "@"}},
    {"url": "/cdn/attachments/1/2/a.png?ex=1&is=1&hm=@"},
    {"content": "join chat.example/invite/@ now"},
    {"content": "https://chat.example/api/webhooks/1/@"},
]
TEXT = st.lists(st.sampled_from([*'"\\/:{[]} é\0\n', "token", '"token":"', GUESS])).map("".join)


def document(place, secret, text=GUESS):
    """Put half of a guess before the secret, and all of it after."""
    return encode([{"name": text[:-12]}, place, {"topic": text}, " a" * 500]).replace(
        b"@", secret.encode()
    )


@pytest.mark.parametrize("place", PLACES)
def test_a_right_guess_makes_no_event_smaller(place):
    for name in {*EVENTS, *COMPRESSED_EVENTS}:
        right, wrong = (
            encode_frame(Payload.from_json(name, document(place, secret)), 1, PACKED)
            for secret in (GUESS, OTHER)
        )
        assert right == wrong.replace(OTHER.encode(), GUESS.encode()), name
        assert (len(right) < 500) == (name in COMPRESSED_EVENTS)


@pytest.mark.parametrize("encoding", [ZLIB, ZLIB_STREAM, "zstd"])
def test_a_right_guess_makes_no_event_of_a_bot_smaller(encoding):
    def sizes(secret):
        coding = ZstdStream() if encoding == "zstd" else encoding
        events = [("INTERACTION_CREATE", {"value": "@"}), *(("READY", place) for place in PLACES)]
        return [
            len(encode_frame(Payload.from_json(name, document(place, secret)), 1, coding))
            for name, place in events
        ]

    assert sizes(GUESS) == sizes(OTHER)
    assert max(sizes(GUESS)[1:]) < 500


@given(st.sampled_from(PLACES), TEXT)
def test_no_text_exposes_a_secret_or_breaks_a_response(place, text):
    right, wrong = (document(place, secret, text + GUESS) for secret in (GUESS, OTHER))
    assert len(gzip_json(right)) == len(gzip_json(wrong))
    assert gzip.decompress(gzip_json(right)) == right


@given(st.lists(st.sampled_from(PLACES), min_size=2, max_size=7), TEXT, st.sampled_from([0, 501]))
def test_no_splice_exposes_a_secret_or_breaks_the_text(places, text, links):
    def splice(secret):
        """Every second document is a segment."""
        pieces = [document(place, secret, text + GUESS) for place in places]
        pieces[0] += b',"/a-link-"' * links
        own = b",".join(GAP if number % 2 else piece for number, piece in enumerate(pieces))
        stream = splice_json(own, [*map(deflate_segment, pieces[1::2])], DICTIONARY)
        assert zlib.decompressobj(-15, DICTIONARY).decompress(stream) == b",".join(pieces)
        return stream

    assert splice(GUESS) == splice(OTHER).replace(OTHER.encode(), GUESS.encode())


@pytest.mark.parametrize(
    "name", ["VOICE_SERVER_UPDATE", "INTERACTION_CREATE", "INVITE_CREATE", "LAST_MESSAGES", "NEW"]
)
def test_unlisted_events_stay_plain(name):
    payload = Payload.from_json(name, encode("a" * 1000))
    assert encode_frame(payload, 1, PACKED) == encode_frame(payload, 1, PLAIN)


def test_only_reads_without_credentials_are_compressed():
    for name in COMPRESSED_OPERATIONS:
        assert OPERATIONS[name].method == "GET"
        assert not re.search("auth|invite|webhook|console|voice|export", OPERATIONS[name].path)


def test_too_many_secrets_prevent_compression():
    many = [{"token": "a", "text": "b" * 200}] * MAX_SECRETS
    large = {"token": "a" * 70_000, "text": "b" * 200}
    for data in map(encode, (many, large)):
        assert gzip.decompress(gzip_json(data)) == data
    assert gzip_json(encode(many + many[:1])) is None


def test_the_dictionary_ends_with_its_only_newline():
    assert DICTIONARY.index(b"\n") == len(DICTIONARY) - 1
