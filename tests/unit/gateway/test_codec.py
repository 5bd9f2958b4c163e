"""Encoding of gateway events: clients can read every stream, whole or cut at any byte."""

import zlib
from collections.abc import Callable
from unittest.mock import Mock

import msgspec
import pytest
import zstandard
from hypothesis import given, settings
from hypothesis import strategies as st
from websockets.client import ClientProtocol
from websockets.frames import Frame, Opcode
from websockets.protocol import State
from websockets.uri import parse_uri

from hearth.net.gateway.session import LazyPayload
from hearth.net.gateway.websocket import codec
from hearth.net.gateway.websocket.codec import (
    PLAIN,
    ZLIB,
    ZLIB_STREAM,
    Encoding,
    Payload,
    ZstdStream,
)
from tests.support.gateway_frames import FrameDecoder

FLUSHED = b"\x00\x00\xff\xff"

MESSAGE = msgspec.json.encode({"id": "1", "content": "ä" * 300, "op": 99, "s": 98, "t": "no"})
SIZES = (0, 1, 60, 80, 95, 200, 65_490, 65_499, 65_500, 65_536, 300_000)


def data_of(size: int) -> bytes:
    """Return JSON of about `size` bytes that does not compress well."""
    return msgspec.json.encode("".join(chr(32 + (i * i * 7919 >> 5) % 90) for i in range(size)))


def websocket_messages(stream: bytes) -> list[Frame]:
    """Return the frames that an independent WebSocket client reads from `stream`."""
    client = ClientProtocol(parse_uri("ws://example.invalid/"), max_size=None)
    client.state = State.OPEN
    client.parser = client.parse()
    next(client.parser)
    client.receive_data(stream)
    assert client.parser_exc is None
    return [event for event in client.events_received() if isinstance(event, Frame)]


def read(stream: bytes, encoding: Encoding) -> list[dict[str, object]]:
    """Return the payloads that a client decodes, message by message."""
    inflate = zlib.decompressobj()
    decoder = FrameDecoder()
    read: list[dict[str, object]] = []
    for message in websocket_messages(stream):
        assert message.fin
        data = bytes(message.data)
        if encoding is ZLIB_STREAM:
            assert message.opcode is Opcode.BINARY
            assert data.endswith(FLUSHED)
            data = inflate.decompress(data)
            assert not inflate.unconsumed_tail
            assert not inflate.eof
        elif encoding is Encoding.PACKED and message.opcode is Opcode.BINARY:
            if (data := decoder.decode(data)) is None:
                continue
        elif encoding is ZLIB and message.opcode is Opcode.BINARY:
            # Each message is a complete zlib stream: header, blocks and checksum, and nothing
            # after.
            data = zlib.decompress(data)
            assert msgspec.json.decode(data)["op"] == 0
        else:
            assert message.opcode is Opcode.TEXT
            assert encoding in (PLAIN, Encoding.PACKED) or msgspec.json.decode(data)["op"] != 0
        read.append(msgspec.json.decode(data))
    return read


def hello(encoding: Encoding) -> bytes:
    return codec.encode_control(10, b'{"heartbeat_interval":41250}', encoding, first=True)


def dispatch(s: int, t: str, d: bytes) -> dict[str, object]:
    return {"s": s, "op": 0, "t": t, "d": msgspec.json.decode(d)}


HELLO = {"s": None, "op": 10, "t": None, "d": {"heartbeat_interval": 41250}}


@pytest.mark.parametrize("encoding", Encoding)
def test_dispatches_and_controls_share_a_connection(encoding: Encoding) -> None:
    payload = Payload.from_json("MESSAGE_CREATE", MESSAGE)
    stream = (
        hello(encoding)
        + codec.encode_control(11, b"null", encoding)
        + codec.encode_frame(payload, 1, encoding)
        + codec.encode_control(9, b"false", encoding)
        + codec.encode_frame(payload, 9_999_999_999, encoding)
        + codec.encode_control(10, data_of(5000), encoding)
    )
    assert read(stream, encoding) == [
        HELLO,
        {"s": None, "op": 11, "t": None, "d": None},
        dispatch(1, "MESSAGE_CREATE", MESSAGE),
        {"s": None, "op": 9, "t": None, "d": False},
        dispatch(9_999_999_999, "MESSAGE_CREATE", MESSAGE),
        {"s": None, "op": 10, "t": None, "d": msgspec.json.decode(data_of(5000))},
    ]


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("encoding", Encoding)
def test_payloads_of_any_size_are_read(encoding: Encoding, size: int) -> None:
    d = data_of(size)
    payload = Payload.from_json("GUILD_CREATE", d)
    stream = hello(encoding) + b"".join(codec.encode_frame(payload, s, encoding) for s in (1, 2, 3))
    assert read(stream, encoding) == [HELLO, *(dispatch(s, "GUILD_CREATE", d) for s in (1, 2, 3))]
    assert payload.size == len(codec.encode_frame(payload, 7, PLAIN))
    assert (payload.t, payload.d) == ("GUILD_CREATE", d)


@pytest.mark.parametrize("encoding", Encoding)
def test_a_large_packed_payload_frees_its_text_and_still_serves_any_encoding(
    encoding: Encoding,
) -> None:
    d = msgspec.json.encode([{"id": i, "token": f"t{i}", "nick": "ä" * 50} for i in range(100)])
    payload = Payload.from_json("GUILD_MEMBER_LIST_UPDATE", d)
    payload.pack()
    assert (payload.t, payload.d) == ("GUILD_MEMBER_LIST_UPDATE", d)
    fields = msgspec.structs.astuple(payload)
    assert sum(len(field) for field in fields if isinstance(field, bytes)) < 100
    stream = hello(encoding) + codec.encode_frame(payload, 1, encoding)
    assert read(stream, encoding) == [HELLO, dispatch(1, "GUILD_MEMBER_LIST_UPDATE", d)]


def test_a_zlib_stream_can_be_cut_at_any_byte() -> None:
    payloads = [Payload.from_json("TYPING_START", data_of(size)) for size in (3, 70, 900, 70_000)]
    stream, count = codec.encode_frames(payloads, 1, ZLIB_STREAM, 1 << 20)
    assert count == 4
    messages = [bytes(m.data) for m in websocket_messages(hello(ZLIB_STREAM) + stream)]
    whole = b"".join(messages)
    expected = zlib.decompressobj().decompress(whole)
    plain = [
        bytes(m.data)
        for m in websocket_messages(codec.encode_frames(payloads, 1, PLAIN, 1 << 20)[0])
    ]
    assert expected.endswith(b"".join(plain))
    for boundary in (*range(1, 1200), *range(1200, len(whole), 997)):
        inflate = zlib.decompressobj()
        parts = inflate.decompress(whole[:boundary]), inflate.decompress(whole[boundary:])
        assert b"".join(parts) == expected


def test_compressed_blocks_do_not_depend_on_earlier_data() -> None:
    """Append the same blocks to different streams. Sessions can share only independent blocks."""
    shared = Payload.from_json("MESSAGE_CREATE", MESSAGE)
    codec.encode_frame(shared, 1, ZLIB_STREAM)
    blocks = shared.deflated
    for before in ([], [MESSAGE], [data_of(40_000), MESSAGE]):
        payloads = [*(Payload.from_json("READY", d) for d in before), shared]
        stream, _ = codec.encode_frames(payloads, 1, ZLIB_STREAM, 1 << 20)
        last = read(hello(ZLIB_STREAM) + stream, ZLIB_STREAM)[-1]
        assert last == dispatch(len(payloads), "MESSAGE_CREATE", MESSAGE)
    assert shared.deflated is blocks


@pytest.mark.parametrize("encoding", Encoding)
def test_frames_stay_within_the_size_limit(encoding: Encoding) -> None:
    payloads = [Payload.from_json("X", data_of(size)) for size in (100, 100, 300, 5000, 10)]
    item = [codec.encode_frame(payload, 5 + i, encoding) for i, payload in enumerate(payloads)]
    for count in range(1, 6):
        exact = sum(map(len, item[:count]))
        if encoding is ZLIB:
            exact = sum(payload.size for payload in payloads[:count])
        assert codec.encode_frames(payloads, 5, encoding, exact) == (b"".join(item[:count]), count)
        more = max(count - 1, 1)
        assert codec.encode_frames(payloads, 5, encoding, exact - 1) == (
            b"".join(item[:more]),
            more,
        )
    assert codec.encode_frames(payloads, 8, encoding, 1, start=3) == (item[3], 1)
    assert codec.encode_frames(payloads, 9, encoding, 1, start=4) == (item[4], 1)
    assert codec.encode_frames(payloads, 10, encoding, 1, start=5) == (b"", 0)
    assert codec.encode_frames([], 1, encoding, 1) == (b"", 0)


@pytest.mark.parametrize("encoding", [PLAIN, ZLIB_STREAM])
def test_a_stencil_gives_the_same_bytes_as_frames(encoding: Encoding) -> None:
    """The numbers include those whose text is kept, the first ones after them, and large ones."""
    events = [Payload.from_json("X", b'"%d %% %b %(a)s %10d"' + b"!" * i) for i in range(3)]
    for payloads in (events[:1], events):
        stencil = codec.build_template(payloads, encoding, 8000)
        assert stencil is not None
        for s in (5000, *range(1, 16_500), 123_456_789, 1):
            expected, _ = codec.encode_frames(payloads, s, encoding, 8000)
            stencil[1::2] = codec.format_sequences(s - 1, s - 1 + len(payloads))
            assert b"".join(stencil) == expected


def test_only_small_and_shared_frames_have_a_stencil() -> None:
    payloads = [Payload.from_json("X", b"1"), Payload.from_json("X", b"2")]
    size = sum(payload.size for payload in payloads)
    assert codec.build_template(payloads, PLAIN, size) is not None
    assert codec.build_template(payloads, PLAIN, size - 1) is None
    assert codec.build_template([], PLAIN, size) is None
    assert codec.build_template([LazyPayload(lambda: payloads[0])], PLAIN, size) is None
    for coding in (Encoding.ZLIB, ZstdStream()):
        assert codec.build_template(payloads, coding, 8000) is None


def test_the_payload_keys_come_before_the_data() -> None:
    """Some libraries search the text for "s", "op" and "t", and must find the payload's own keys
    first.
    """
    data = codec.encode_frame(Payload.from_json("MESSAGE_CREATE", MESSAGE), 7, PLAIN)
    for key, value in ((b'"s":', b"7"), (b'"op":', b"0"), (b'"t":', b'"MESSAGE_CREATE"')):
        found = data.index(key) + len(key)
        assert data[found : data.index(b",", found)].strip() == value


def read_zstd(stream: bytes, decompress: Callable[[bytes], bytes]) -> list[dict[str, object]]:
    """Return the messages of a zstd stream, each decoded as soon as it arrives."""
    messages = websocket_messages(stream)
    assert all(message.opcode is Opcode.BINARY and message.fin for message in messages)
    return [msgspec.json.decode(decompress(bytes(message.data))) for message in messages]


def test_a_zstd_stream_is_flushed_after_each_message() -> None:
    coding = ZstdStream()
    decompress = zstandard.ZstdDecompressor().decompressobj().decompress
    payloads = [Payload.from_json("MESSAGE_CREATE", data_of(size)) for size in SIZES]
    stream = codec.encode_control(10, b"{}", coding, first=True)
    assert read_zstd(stream, decompress) == [{"s": None, "op": 10, "t": None, "d": {}}]
    s = 1
    while s <= len(payloads):
        data, count = codec.encode_frames(payloads, s, coding, 16_384, s - 1)
        read = read_zstd(data + codec.encode_control(11, b"null", coding), decompress)
        assert read.pop() == {"s": None, "op": 11, "t": None, "d": None}
        expected = payloads[s - 1 : s - 1 + count]
        assert read == [
            dispatch(s + i, "MESSAGE_CREATE", payload.d) for i, payload in enumerate(expected)
        ]
        s += count


@pytest.mark.parametrize("loses_state", [False, True])
def test_a_zstd_stream_is_readable_around_secrets(loses_state: bool, monkeypatch) -> None:
    if loses_state:
        monkeypatch.setattr("hearth.net.compression.zstd._is_stateless", lambda _: False)
    coding = ZstdStream()
    decompress = zstandard.ZstdDecompressor().decompressobj().decompress
    for size in (*SIZES, *range(0, 3000, 37)):
        d = b'[%b,{"token":"%b"},%b]' % (MESSAGE, b"x" * size, MESSAGE)
        for name in ("INTERACTION_CREATE", "READY"):
            frame = codec.encode_frame(Payload.from_json(name, d), 1, coding)
            assert read_zstd(frame, decompress) == [dispatch(1, name, d)]
    assert (len(frame) > len(d)) == loses_state


def test_zstd_streams_share_one_search_for_secrets(monkeypatch) -> None:
    search = Mock(wraps=codec.find_secrets)
    monkeypatch.setattr(codec, "find_secrets", search)
    secret = b"x" * 100
    payload = Payload.from_json("MESSAGE_CREATE", b'[%b,{"token":"%b"}]' % (MESSAGE, secret))
    for s in (1, 2):
        assert secret in codec.encode_frame(payload, s, ZstdStream())
    assert search.call_count == 1


def test_zstd_streams_use_earlier_messages_and_a_small_window() -> None:
    coding = ZstdStream()
    payload = Payload.from_json("MESSAGE_CREATE", MESSAGE)
    first = codec.encode_control(10, b"{}", coding, first=True)
    # RFC 8878 3.1.1.1.2: the window size is 2 to the power of 10 plus this exponent.
    body = bytes(websocket_messages(first)[0].data)
    assert body[:4] == bytes.fromhex("28b52ffd")
    assert 10 + (body[5] >> 3) <= 16
    once, again = codec.encode_frame(payload, 1, coding), codec.encode_frame(payload, 2, coding)
    assert len(again) < len(once) < payload.size


datas = st.one_of(
    st.integers(0, 400).map(data_of),
    st.sampled_from(SIZES).map(data_of),
    st.text(max_size=300).map(msgspec.json.encode),
)


@settings(max_examples=60, deadline=None, derandomize=True)
@given(
    st.lists(datas, max_size=8),
    st.integers(1, 10**9),
    st.sampled_from(list(Encoding)),
    st.integers(1, 100_000),
)
def test_random_payloads_round_trip(
    datas: list[bytes], first_s: int, encoding: Encoding, limit_bytes: int
) -> None:
    payloads = [Payload.from_json("EVENT", d) for d in datas]
    stream = hello(encoding)
    start = 0
    while start < len(payloads):
        piece, count = codec.encode_frames(payloads, first_s + start, encoding, limit_bytes, start)
        assert count >= 1
        # Payloads that are compressed one by one can each be some bytes longer than plain ones.
        extra = 40 * count if encoding is ZLIB else 0
        assert count == 1 or len(piece) <= limit_bytes + extra
        stream += piece
        start += count
    assert read(stream, encoding) == [
        HELLO,
        *(dispatch(first_s + i, "EVENT", d) for i, d in enumerate(datas)),
    ]
