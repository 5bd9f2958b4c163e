"""Encodes gateway payloads for a connection: plain, or compressed in one of four ways.

An event goes to many sessions, and only its sequence number `s` differs between them. A `Payload`
therefore has the bytes that all sessions share, and a session's frame is `head + s + tail`. `s` is
padded with spaces to ten characters, which JSON allows, so the length in the frame's header is the
same for all sessions.

With `zlib-stream` (Discord topic "Gateway", "Transport Compression"), a connection is one endless
zlib stream. Connections here have no compressor of their own. Every event consists of deflate
blocks that refer to nothing before them, so the same blocks fit into each stream. `s` is in a
stored block (RFC 1951 3.2.4) in front of them. A single block of an ordinary compressor would break
the connection without an error. A stream never ends, so it needs no checksum (RFC 1950).

Payload compression (`compress` in IDENTIFY) uses the same blocks. Each event is a zlib stream of
its own, with an empty last block and a checksum. With `zstd-stream`, nothing is shared: the
connection has a compressor (`ZstdStream`), and each message depends on the earlier ones.

`deflate-dictionary` is Hearth's own encoding, for the web client. A frame is `s` and a deflate
stream that refers only to a fixed dictionary, so it is shared too.
"""

import re
import zlib
from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Final, Protocol, TypeAlias

from msgspec import Struct

from hearth.net.compression.deflate import deflate_blocks, deflate_json, splice_json, stored_header
from hearth.net.compression.dictionary import DICTIONARY
from hearth.net.compression.policy import COMPRESSED_EVENTS, Spans, find_secrets
from hearth.net.compression.zstd import ZstdStream
from hearth.net.gateway.websocket.frames import BINARY, TEXT, binary_frame, frame_header, text_frame


class Encoding(Enum):
    """An encoding whose bytes several connections share.

    The `compress` parameter of the URL chooses ZLIB_STREAM or PACKED. `compress` in IDENTIFY
    chooses ZLIB, which compresses events only.
    """

    PLAIN = "plain"
    ZLIB_STREAM = "zlib-stream"
    ZLIB = "zlib"
    PACKED = "deflate-dictionary"


PLAIN: Final = Encoding.PLAIN
ZLIB_STREAM: Final = Encoding.ZLIB_STREAM
ZLIB: Final = Encoding.ZLIB
PACKED: Final = Encoding.PACKED

_S_BYTES: Final = 10
_BEFORE_S: Final = b'{"s":'
# Keep this order of keys. Some libraries search the text for the first "s", "op" and "t" before
# they parse it, and `d` can have these keys as well.
_BEFORE_T: Final = b',"op":0,"t":"'
_BEFORE_D: Final = b'","d":'
_MAX_NAME_BYTES: Final = 100
"""The name of any event fits in this much of a tail, with the keys around it."""

_ZLIB_HEADER: Final = b"\x78\x01"
"""RFC 1950 2.2: deflate, window of 32 KiB, fastest level, no dictionary."""

_FLUSH: Final = b"\x00\x00\x00\xff\xff"
"""An empty stored block. Clients recognize the end of a message by its last four bytes."""

_END: Final = b"\x03\x00"
"""The last block of a zlib stream. It is empty."""

_STORED_BELOW_BYTES: Final = 128
"""Shorter data is not compressed: that saves no space and takes 7 µs."""

_MAX_KEPT_TEXT_BYTES: Final = 4096
"""A larger event frees its text once it is packed, because sessions keep it until a heartbeat.

Such events, like member lists, mostly have one reader. Any other encoding inflates the text once.
"""

COMPRESSION_BATCH_BYTES: Final = 512 * 1024
"""A larger lazy payload is scanned and compressed in pieces of about this size."""

_NEXT_OBJECT: Final = re.compile(rb'\},\{"[a-z]')
"""A place in an array of objects. It is in no string, so cutting there splits no secret."""

_STORED_S: Final = stored_header(len(_BEFORE_S) + _S_BYTES) + _BEFORE_S


def _event_name(tail: bytes) -> str:
    return tail[len(_BEFORE_T) : tail.index(_BEFORE_D)].decode()


def _event_secrets(tail: bytes) -> Spans:
    return find_secrets(tail) if _event_name(tail) in COMPRESSED_EVENTS else [(0, len(tail))]


def _deflate(data: bytes, secrets: Spans = (), level: int = zlib.Z_BEST_SPEED) -> bytes:
    """Return blocks with `data` that refer to nothing before them and end with `_FLUSH`."""
    if len(data) < _STORED_BELOW_BYTES:
        return stored_header(len(data)) + data + _FLUSH
    compressor = zlib.compressobj(level, zlib.DEFLATED, -zlib.MAX_WBITS)
    return deflate_blocks(compressor, data, secrets) + compressor.flush(zlib.Z_FULL_FLUSH)


_DICTIONARY_FRAME: Final = binary_frame(_deflate(DICTIONARY, level=zlib.Z_BEST_COMPRESSION))


class Payload(Struct, gc=False, eq=False):
    """An event, encoded once for all sessions. Create it with `from_json`.

    Sessions keep thousands of them, so the garbage collector must not have to visit them.
    """

    head: bytes
    _tail: bytes
    """The parts of a plain frame before and after `s`. `pack` may empty the second."""
    size: int
    """The size of a plain frame in bytes."""
    deflated: tuple[bytes, bytes] | None = None
    """Head and tail for zlib connections, after `deflate`."""
    packed: tuple[bytes, bytes] | None = None
    """The cached result of `pack`."""
    secrets: Spans | None = None
    """The secrets in the tail, after `prepare_in_steps` or the first frame of a `ZstdStream`."""

    @staticmethod
    def from_json(t: str, *d: bytes) -> "Payload":
        """Return the event with the name `t` and the JSON of `d`, in one or more pieces."""
        tail = b"".join((_BEFORE_T, t.encode(), _BEFORE_D, *d, b"}"))
        head = frame_header(TEXT, len(_BEFORE_S) + _S_BYTES + len(tail)) + _BEFORE_S
        return Payload(head, tail, len(head) + _S_BYTES + len(tail))

    @property
    def tail(self) -> bytes:
        """The part of a plain frame after `s`."""
        if not self._tail:
            self._tail = self._inflate()
        return self._tail

    @property
    def plain(self) -> tuple[bytes, bytes]:
        """Head and tail of a plain frame."""
        return self.head, self._tail or self.tail

    @property
    def t(self) -> str:
        """The event's name."""
        return _event_name(self._tail or self._inflate(_MAX_NAME_BYTES))

    @property
    def d(self) -> bytes:
        """The event's data, as JSON."""
        tail = self._tail or self._inflate()
        return tail[tail.index(_BEFORE_D) + len(_BEFORE_D) : -1]

    def deflate(self) -> tuple[bytes, bytes]:
        """Create `deflated` and return it."""
        text = self.tail
        return self._set_deflated(_deflate(text, _event_secrets(text)))

    def prepare_in_steps(self, coding: "Compression") -> Iterator[None]:
        """Compress the event, if that is too much for one event loop iteration."""
        text = self.tail
        if len(text) <= COMPRESSION_BATCH_BYTES:
            return
        yield  # Joining the text has taken this step.
        if coding is PLAIN or _event_name(text) not in COMPRESSED_EVENTS:
            return
        if isinstance(coding, ZstdStream):
            yield from coding.prepare(text, self._scan_pieces(text))
            return
        blocks: list[bytes] = []
        for piece, secrets in self._scan_pieces(text):
            blocks.append(_deflate(piece, secrets))
            yield
        self._set_deflated(b"".join(blocks))

    def _scan_pieces(self, text: bytes) -> Iterator[tuple[bytes, Spans]]:
        """Yield the pieces of a large tail, each with its secrets. Then set `secrets`."""
        secrets: list[tuple[int, int]] = []
        offset = 0
        while offset < len(text):
            boundary = _NEXT_OBJECT.search(text, offset + COMPRESSION_BATCH_BYTES)
            piece = text[offset : boundary.start() + 1 if boundary else None]
            spans = find_secrets(piece)
            secrets += [(offset + start, offset + end) for start, end in spans]
            yield piece, spans
            offset += len(piece)
        self.secrets = secrets

    def _set_deflated(self, tail: bytes) -> tuple[bytes, bytes]:
        head = frame_header(BINARY, len(_STORED_S) + _S_BYTES + len(tail)) + _STORED_S
        self.deflated = head, tail
        return self.deflated

    def pack(self) -> tuple[bytes, bytes]:
        """Return head and tail for `deflate-dictionary`. They may be the plain ones."""
        if self.packed is None:
            if self.t in COMPRESSED_EVENTS and (tail := deflate_json(self._tail, DICTIONARY)):
                self.packed = frame_header(BINARY, _S_BYTES + len(tail)), tail
                if self.size > _MAX_KEPT_TEXT_BYTES:
                    self._tail = b""
            else:
                self.packed = self.plain
        return self.packed

    def _inflate(self, max_bytes: int = 0) -> bytes:
        """Return the text that `pack` has freed, or its beginning."""
        return zlib.decompressobj(-zlib.MAX_WBITS, DICTIONARY).decompress(self.pack()[1], max_bytes)


def pack_spliced(t: str, d: bytes, segments: Sequence[bytes]) -> tuple[bytes, bytes]:
    """Return head and tail for `deflate-dictionary`. `d` has a gap for each of `segments`."""
    assert t in COMPRESSED_EVENTS
    tail = splice_json(Payload.from_json(t, d).tail, segments, DICTIONARY)
    return frame_header(BINARY, _S_BYTES + len(tail)), tail


class Encodable(Protocol):
    """The interface shared by `Payload` and `LazyPayload`."""

    @property
    def plain(self) -> tuple[bytes, bytes]:
        """Head and tail of a plain frame."""
        ...

    @property
    def deflated(self) -> tuple[bytes, bytes] | None:
        """Head and tail of a deflated frame, or None before `deflate`."""
        ...

    @property
    def secrets(self) -> Spans | None:
        """The secrets in the tail, if they are known."""
        ...

    def deflate(self) -> tuple[bytes, bytes]:
        """Create head and tail of a deflated frame."""
        ...

    def pack(self) -> tuple[bytes, bytes]:
        """Return head and tail for `deflate-dictionary`."""
        ...


Compression: TypeAlias = Encoding | ZstdStream
"""The encoding of one connection."""


def _head_and_tail(payload: Encodable, encoding: Encoding) -> tuple[bytes, bytes]:
    """Return the parts of a frame before and after `s`."""
    if encoding is PACKED:
        return payload.pack()
    return payload.plain if encoding is PLAIN else payload.deflated or payload.deflate()


def encode_frame(payload: Encodable, s: int, coding: Compression) -> bytes:
    """Return the frame of one event with the sequence number `s` (below 10 ** 10)."""
    if isinstance(coding, ZstdStream):
        head, tail = b"%b%10d" % (_BEFORE_S, s), payload.plain[1]
        spans = payload.secrets
        if spans is None:
            spans = _event_secrets(tail) or ()
            if type(payload) is Payload and len(tail) <= COMPRESSION_BATCH_BYTES:
                payload.secrets = spans  # Only the compression differs between sessions.
        elif len(tail) > COMPRESSION_BATCH_BYTES:  # The tail is too large to copy.
            return binary_frame(coding.compress(head) + coding.compress(tail, spans))
        secrets = [(len(head) + start, len(head) + end) for start, end in spans]
        return binary_frame(coding.compress(head + tail, secrets))
    if coding is ZLIB:
        return _zlib_frame(payload, s)
    head, tail = _head_and_tail(payload, coding)
    return b"".join((head, b"%10d" % s, tail))


def _zlib_frame(payload: Encodable, s: int) -> bytes:
    """Return an event as a zlib stream of its own, made of the shared blocks."""
    before = b"%b%10d" % (_BEFORE_S, s)
    _, blocks = payload.deflated or payload.deflate()
    checksum = zlib.adler32(payload.plain[1], zlib.adler32(before))
    stored = _STORED_S + before[len(_BEFORE_S) :]
    return binary_frame(b"".join((_ZLIB_HEADER, stored, blocks, _END, checksum.to_bytes(4))))


def encode_frames(
    payloads: Sequence[Encodable],
    first_s: int,
    coding: Compression,
    limit_bytes: int,
    start: int = 0,
) -> tuple[bytes, int]:
    """Return the frames of `payloads[start:]`, numbered from `first_s`, and their count.

    They have at most `limit_bytes` together, but at least one frame is returned. If there are no
    payloads, the result is (b"", 0). Frames of a `ZstdStream` must be written, because the next
    message depends on them. Only the first payload can be a lazy one.
    """
    end = len(payloads)
    if end - start == 1:
        return encode_frame(payloads[start], first_s, coding), 1
    pieces: list[bytes] = []
    remaining = limit_bytes
    if isinstance(coding, ZstdStream) or coding is ZLIB:
        return _encode_separately(payloads, first_s, coding, limit_bytes, start)
    encoding = coding
    for index in range(start, end):
        payload = payloads[index]
        if pieces and type(payload) is not Payload:
            return b"".join(pieces), index - start
        head, tail = _head_and_tail(payload, encoding)
        remaining -= len(head) + _S_BYTES + len(tail)
        if remaining < 0 and pieces:
            return b"".join(pieces), index - start
        pieces += (head, b"%10d" % (first_s + index - start), tail)
    return b"".join(pieces), end - start


def _encode_separately(
    payloads: Sequence[Encodable], first_s: int, coding: Compression, limit_bytes: int, start: int
) -> tuple[bytes, int]:
    """Do the same as `encode_frames` for encodings without shared bytes.

    A stream cannot take compressed data back, so the plain sizes decide how many events fit. The
    result can be some bytes above the limit.
    """
    pieces: list[bytes] = []
    remaining = limit_bytes
    for index in range(start, len(payloads)):
        if pieces and type(payloads[index]) is not Payload:
            break
        head, tail = payloads[index].plain
        remaining -= len(head) + _S_BYTES + len(tail)
        if remaining < 0 and pieces:
            break
        pieces.append(encode_frame(payloads[index], first_s + index - start, coding))
    return b"".join(pieces), len(pieces)


FrameTemplate: TypeAlias = list[bytes]
"""Frames split into pieces. Every second piece is a placeholder for `s`."""

_MAX_CACHED_SEQUENCES, _SEQUENCE_CACHE_STEP = 16_384, 64
"""Size (at most 1 MB) and growth step of the cache of formatted sequence numbers.

Formatting them per session would take longer than joining the frames.
"""

SEQUENCE_CACHE: list[bytes] = []
"""Formatted sequence numbers, starting at 1."""


def build_template(
    payloads: Sequence[object], coding: Compression, limit_bytes: int
) -> FrameTemplate | None:
    """Return a frame template for all sessions that have these payloads queued.

    Return None if there are no payloads, the encoding shares no bytes, a payload is lazy, or the
    frames exceed `limit_bytes`.
    """
    if not payloads or coding is ZLIB or isinstance(coding, ZstdStream):
        return None
    pieces = [b""]
    for payload in payloads:
        if type(payload) is not Payload:
            return None
        head, tail = _head_and_tail(payload, coding)
        limit_bytes -= len(head) + _S_BYTES + len(tail)
        if limit_bytes < 0:
            return None
        pieces[-1] += head
        pieces += (b"", tail)
    return pieces


def format_sequences(sent: int, last: int) -> list[bytes]:
    """Format the sequence numbers after `sent` through `last`, and grow `SEQUENCE_CACHE`."""
    if len(SEQUENCE_CACHE) < last <= _MAX_CACHED_SEQUENCES:
        first = len(SEQUENCE_CACHE) + 1
        SEQUENCE_CACHE.extend([b"%10d" % s for s in range(first, first + _SEQUENCE_CACHE_STEP)])
    return [b"%10d" % s for s in range(sent + 1, last + 1)]


def encode_control(op: int, d: bytes, coding: Compression, *, first: bool = False) -> bytes:
    """Encode a non-dispatch frame from an opcode and the JSON of `d`.

    Pass `first` for HELLO, which opens the zlib stream or precedes the dictionary. `s` and `t` are
    null, as on Discord.
    """
    payload = b'{"s":null,"op":%d,"t":null,"d":%b}' % (op, d)
    if isinstance(coding, ZstdStream):
        return binary_frame(coding.compress(payload))
    if first and coding is PACKED:
        return text_frame(payload) + _DICTIONARY_FRAME
    if coding is not ZLIB_STREAM:
        return text_frame(payload)
    opening = _ZLIB_HEADER if first else b""
    return binary_frame(opening + _deflate(payload))
