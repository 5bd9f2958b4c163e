"""Finds the positions that camcorders and drones log in an MPEG transport stream.

Sources: ISO 13818-1, MISB ST 0601, and ExifTool's description of AVCHD's MDPM data.
"""

from collections.abc import Iterator

from hearth.core.messages.files.strip_metadata.edits import Edit, FileData, Span, span_edits

PACKET_BYTES = 188

MAX_PACKETS = 32
"""How much of each frame or message is searched. Metadata precedes the pixels."""

_MDPM = bytes.fromhex("17ee8c60f84d11d98cd60800200c9a66") + b"MDPM"
_GPS_TAGS = range(0xB0, 0xCB)

_UAS_LOG = bytes.fromhex("060e2b34020b01010e01030101000000")
_DATA_STREAMS = (b"\0\0\1\xbd", b"\0\0\1\xfc")


def edits(data: FileData) -> Iterator[Edit]:
    """Clean a stream of 188-byte packets, or a camcorder's, which has a time before each."""
    first = 0 if data[:2] == b"G@" else 4
    units: dict[int, list[Span]] = {}
    for pos in range(first, len(data) - PACKET_BYTES + 1, PACKET_BYTES + first):
        header = int.from_bytes(data[pos : pos + 4])
        stream = header >> 8 & 0x1FFF
        if header & 0x400000:  # A frame or message begins.
            yield from span_edits(data, units.get(stream, []), _unit_edits)
            units[stream] = []
        spans = units.get(stream)
        start = pos + 4 + (1 + data[pos + 4] if header & 0x20 else 0)
        if spans is not None and len(spans) < MAX_PACKETS and start < pos + PACKET_BYTES:
            spans.append((start, pos + PACKET_BYTES))
    for spans in units.values():
        yield from span_edits(data, spans, _unit_edits)


def _unit_edits(unit: bytes) -> Iterator[Edit]:
    if unit.startswith(_DATA_STREAMS) and _UAS_LOG in unit:
        yield unit.index(_UAS_LOG), len(unit), b""
    yield from camcorder_edits(unit)


def camcorder_edits(data: FileData) -> Iterator[Edit]:
    """Overwrite the GPS values that AVCHD camcorders store with the frames of H.264 video."""
    pos = 0
    while (found := data.find(_MDPM, pos)) >= 0:
        pos = found + len(_MDPM) + 1
        count = int.from_bytes(data[pos - 1 : pos])
        # H.264 escapes two zeros with a 3. Zeros stay, so that the escapes stay valid.
        ahead = range(pos, min(pos + 8 * count, len(data)))
        places = [at for at in ahead if data[at - 2 : at + 1] != b"\0\0\3"][: 5 * count]
        for index, at in enumerate(places):
            if index % 5 and data[at] and data[places[index - index % 5]] in _GPS_TAGS:
                yield at, at + 1, b"\1" if data[at - 3 : at] == b"\0\0\3" else b"\xff"
