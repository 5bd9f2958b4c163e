"""Parses and builds RTCP packets (RFC 3550, 4585, 5104)."""

import struct
from typing import NamedTuple

SR, RR, SDES, BYE, RTPFB, PSFB = 200, 201, 202, 203, 205, 206
_NACK, _TRANSPORT_CC = 1, 15
_PLI, _FIR, _APPLICATION = 1, 4, 15

MAX_NACKED = 100
"""Maximum NACKed sequence numbers parsed per datagram."""

_NTP_UNIX_OFFSET = 2208988800
_HEADER = struct.Struct(">BBH")
_BLOCK = struct.Struct(">IIIIII")


class ReceiverReport(NamedTuple):
    """A receiver's report block for one of our streams."""

    ssrc: int
    fraction: float
    """The fraction of packets lost since its last report, from 0 to 1."""
    highest: int
    """The extended sequence number of the newest packet that arrived."""
    jitter: int
    last_sr: int
    delay: int
    """Time since that sender report, in 1/65536 s."""


class SenderReport(NamedTuple):
    """A sender report: the stream's timestamp at the time `ntp`."""

    ssrc: int
    ntp: int
    timestamp: int


class Nack(NamedTuple):
    """A request for lost packets."""

    ssrc: int
    sequences: list[int]


class KeyframeRequest(NamedTuple):
    """A request for a keyframe (PLI or FIR)."""

    ssrc: int


class Remb(NamedTuple):
    """The bits/s that a receiver can take, by its own estimate."""

    bitrate: int


class Bye(NamedTuple):
    """The end of a stream."""

    ssrc: int


RtcpMessage = ReceiverReport | SenderReport | Nack | KeyframeRequest | Remb | Bye


def parse(data: bytes) -> list[RtcpMessage]:
    """Parse a compound packet up to its first malformed part."""
    messages: list[RtcpMessage] = []
    offset = 0
    nacked = 0
    while offset + 8 <= len(data):
        first, kind, words = _HEADER.unpack_from(data, offset)
        end = offset + 4 + 4 * words
        if first >> 6 != 2 or end > len(data) or words < 1:
            break
        count = first & 31
        body = offset + 8
        if kind in (SR, RR):
            if kind == SR:
                if body + 20 > end:
                    break
                ntp, timestamp = struct.unpack_from(">QI", data, body)
                messages.append(
                    SenderReport(struct.unpack_from(">I", data, offset + 4)[0], ntp, timestamp)
                )
                body += 20
            for _ in range(count):
                if body + 24 > end:
                    break
                ssrc, lost, highest, jitter, last, delay = _BLOCK.unpack_from(data, body)
                messages.append(
                    ReceiverReport(ssrc, (lost >> 24) / 256, highest, jitter, last, delay)
                )
                body += 24
        elif kind == BYE:
            ssrcs = struct.unpack_from(f">{min(count, words)}I", data, offset + 4)
            messages += [Bye(ssrc) for ssrc in ssrcs]
        elif kind in (RTPFB, PSFB) and body + 4 <= end:
            (media,) = struct.unpack_from(">I", data, body)
            body += 4
            if kind == RTPFB and count == _NACK:
                sequences: list[int] = []
                while body + 4 <= end and nacked < MAX_NACKED:
                    base, mask = struct.unpack_from(">HH", data, body)
                    found = [base, *(base + 1 + bit for bit in range(16) if mask >> bit & 1)]
                    sequences += [number & 0xFFFF for number in found]
                    nacked += len(found)
                    body += 4
                messages.append(Nack(media, sequences))
            elif kind == PSFB and count == _PLI:
                messages.append(KeyframeRequest(media))
            elif kind == PSFB and count == _FIR:
                while body + 8 <= end:
                    messages.append(KeyframeRequest(struct.unpack_from(">I", data, body)[0]))
                    body += 8
            elif kind == PSFB and count == _APPLICATION and data[body : body + 4] == b"REMB":
                if body + 8 > end:
                    break
                exponent = data[body + 5] >> 2
                mantissa = (data[body + 5] & 3) << 16 | data[body + 6] << 8 | data[body + 7]
                messages.append(Remb(mantissa << exponent))
        offset = end
    return messages


def ntp(wall: float) -> int:
    """Convert epoch seconds to a 64-bit NTP timestamp."""
    return int((wall + _NTP_UNIX_OFFSET) * (1 << 32)) & 0xFFFFFFFFFFFFFFFF


def round_trip_s(report: ReceiverReport, wall: float) -> float:
    """Return the round-trip time implied by a receiver report, in seconds."""
    middle = ntp(wall) >> 16 & 0xFFFFFFFF
    rtt = (middle - report.last_sr - report.delay) & 0xFFFFFFFF
    return rtt / 65536 if rtt < 1 << 31 else 0.0


def _packet(count: int, kind: int, body: bytes) -> bytes:
    return _HEADER.pack(0x80 | count, kind, len(body) // 4) + body


def sender_report(ssrc: int, wall: float, timestamp: int, packets: int, octets: int) -> bytes:
    """Build a sender report with the totals so far and the current timestamp."""
    counts = packets & 0xFFFFFFFF, octets & 0xFFFFFFFF
    return _packet(0, SR, struct.pack(">IQIII", ssrc, ntp(wall), timestamp, *counts))


class ReportBlock(NamedTuple):
    """Our report block for one of the remote streams."""

    ssrc: int
    fraction: int
    """Packets lost since the last report, in 1/256."""
    lost: int
    highest: int
    jitter: int
    last_sr: int
    delay: int


def receiver_report(ssrc: int, blocks: list[ReportBlock]) -> bytes:
    """Return a receiver report with at most 31 blocks."""
    body = struct.pack(">I", ssrc)
    for block in blocks:
        lost = max(-(1 << 23), min(block.lost, (1 << 23) - 1)) & 0xFFFFFF
        body += _BLOCK.pack(
            block.ssrc,
            block.fraction << 24 | lost,
            block.highest & 0xFFFFFFFF,
            block.jitter,
            block.last_sr,
            block.delay,
        )
    return _packet(len(blocks), RR, body)


def nack(ssrc: int, media: int, sequences: list[int]) -> bytes:
    """Build a NACK. `sequences` must be sorted."""
    body = struct.pack(">II", ssrc, media)
    offset = 0
    while offset < len(sequences):
        base, mask = sequences[offset], 0
        offset += 1
        while offset < len(sequences) and (bit := (sequences[offset] - base - 1) & 0xFFFF) < 16:
            mask |= 1 << bit
            offset += 1
        body += struct.pack(">HH", base, mask)
    return _packet(_NACK, RTPFB, body)


def pli(ssrc: int, media: int) -> bytes:
    """Build a keyframe request."""
    return _packet(_PLI, PSFB, struct.pack(">II", ssrc, media))


def transport_feedback(ssrc: int, media: int, body: bytes) -> bytes:
    """Build transport-wide feedback. See `twcc` for the body."""
    return _packet(_TRANSPORT_CC, RTPFB, struct.pack(">II", ssrc, media) + body)
