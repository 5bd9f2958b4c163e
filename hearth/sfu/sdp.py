"""Parses a browser's untrusted SDP offer and builds the answer (RFC 8829, 8843, 8853)."""

import re
from collections.abc import Container, Mapping, Sequence
from typing import NamedTuple

from hearth.sfu.rtp import (
    ABS_SEND_TIME,
    AUDIO_LEVEL,
    EXTENSION_IDS,
    MID,
    REPAIRED_RID,
    RID,
    TRANSPORT_CC,
)

MAX_OFFER_BYTES = 192 << 10
"""Chromium needs about 140 KB to offer all slots of the web client."""
MAX_SECTIONS = 64
_MAX_LINES = 8000
_MAX_LAYERS = 3
_H264_PROFILES = ("42e01f", "42001f")
"""Constrained Baseline, and Baseline, which is how Chromium labels most hardware encoders.

Those use no tool outside Constrained Baseline, so viewers need only one of the two.
"""
_TOKEN = re.compile(r"[A-Za-z0-9+/_.{}-]{1,64}")
_RID = re.compile(r"[A-Za-z0-9_-]{1,16}")
_MID = re.compile(r"[A-Za-z0-9_-]{1,16}")


class Codec(NamedTuple):
    """A codec that Hearth forwards, with the payload types of one section."""

    name: str
    payload_type: int
    rtx: int | None
    """The RTX payload type."""
    profile: str = ""
    """H.264's `profile-level-id`."""


class MediaSection(NamedTuple):
    """One section ("m=" line) of an offer."""

    kind: str
    mid: str
    protocol: str
    formats: str
    usable: bool
    """Whether it can carry media. Otherwise it is rejected or inactive."""
    rejected: bool
    sends: bool
    receives: bool
    codecs: tuple[Codec, ...]
    """Best first."""
    extensions: Mapping[str, int]
    """Header extensions that Hearth knows, by URI."""
    rids: tuple[str, ...]
    """Simulcast layers in the order of the offer."""
    ssrcs: tuple[int, ...]
    repairs: Mapping[int, int]
    """RTX SSRC → the SSRC that it repairs."""


class SdpOffer(NamedTuple):
    """A browser's offer."""

    ufrag: str
    fingerprints: list[tuple[str, str]]
    sections: list[MediaSection]
    password: str


class SsrcPair(NamedTuple):
    """The SSRCs that the server sends with in one section."""

    ssrc: int
    rtx: int


class IceCandidate(NamedTuple):
    """An address at which the server receives media."""

    protocol: str
    """`udp` or `tcp` (passive)."""
    host: str
    port: int


def parse(text: str) -> SdpOffer:
    """Parse an offer. Raises ValueError with the reason."""
    if len(text) > MAX_OFFER_BYTES:
        raise ValueError("The offer is too long.")
    lines = text.replace("\r\n", "\n").split("\n")
    if len(lines) > _MAX_LINES:
        raise ValueError("The offer has too many lines.")
    if lines[0] != "v=0":
        raise ValueError("The offer is not SDP.")
    parts: list[list[str]] = [[]]
    for line in lines:
        if line.startswith("m="):
            parts.append([])
        parts[-1].append(line)
    session, *media = parts
    if not media:
        raise ValueError("The offer has no media.")
    if len(media) > MAX_SECTIONS:
        raise ValueError("The offer has too many sections.")
    sections = [_parse_section(part, number) for number, part in enumerate(media)]
    mids = [section.mid for section in sections]
    if len(set(mids)) != len(mids):
        raise ValueError("Two sections of the offer have the same mid.")
    # All sections share one transport, so the first value is valid for all of them.
    all_lines = [*session, *(line for part in media for line in part)]
    ufrag = next(iter(_values(all_lines, "ice-ufrag")), "")
    if not _TOKEN.fullmatch(ufrag):
        raise ValueError("The offer has no ice-ufrag.")
    fingerprints: list[tuple[str, str]] = []
    for value in dict.fromkeys(_values(all_lines, "fingerprint")):
        algorithm, _, digest = value.partition(" ")
        fingerprints.append((algorithm, digest.strip()))
    if not fingerprints or len(fingerprints) > 4:
        raise ValueError("The offer has no fingerprint.")
    if next(iter(_values(all_lines, "setup")), "actpass") == "passive":
        raise ValueError("The offer wants us to begin the handshake.")
    password = next(iter(_values(all_lines, "ice-pwd")), "")
    return SdpOffer(ufrag, fingerprints, sections, password[:256])


def _values(lines: Sequence[str], name: str) -> list[str]:
    start = f"a={name}:"
    return [line[len(start) :].strip() for line in lines if line.startswith(start)]


def _parse_section(lines: list[str], number: int) -> MediaSection:
    words = lines[0][2:].split()
    if len(words) < 4:
        raise ValueError("A section of the offer is cut off.")
    kind, port, protocol = words[:3]
    mid = next(iter(_values(lines, "mid")), str(number))
    if not _MID.fullmatch(mid):
        raise ValueError("A mid of the offer is too long or has other characters.")
    # With max-bundle, port 0 and bundle-only together do not reject a section.
    rejected = port == "0" and "a=bundle-only" not in lines
    codecs = _parse_codecs(lines, kind, words[3:])
    usable = (
        not rejected
        and kind in ("audio", "video")
        and protocol in ("UDP/TLS/RTP/SAVPF", "TCP/DTLS/RTP/SAVPF")
        and bool(codecs)
        and "a=rtcp-mux" in lines
    )
    rids = tuple(
        value.split()[0] for value in _values(lines, "rid") if value.split()[1:2] == ["send"]
    )
    if not all(_RID.fullmatch(rid) for rid in rids) or len(set(rids)) != len(rids):
        raise ValueError("A rid of the offer is not one.")
    simulcast = next((v for v in _values(lines, "simulcast") if v.startswith("send ")), "")
    order = [each.lstrip("~") for each in simulcast.removeprefix("send ").split()[:1]]
    named = order[0].replace("~", "").split(";") if order else []
    ssrcs, repairs = _parse_ssrcs(lines)
    return MediaSection(
        kind=kind if kind in ("audio", "video", "application") else "application",
        mid=mid,
        protocol=protocol if re.fullmatch(r"[A-Z/]{1,40}", protocol) else "UDP/TLS/RTP/SAVPF",
        formats=words[3] if re.fullmatch(r"[A-Za-z0-9-]{1,40}", words[3]) else "0",
        usable=usable,
        rejected=rejected or kind not in ("audio", "video") or not codecs,
        sends="a=sendrecv" in lines or "a=sendonly" in lines,
        receives="a=sendrecv" in lines or "a=recvonly" in lines,
        codecs=codecs,
        extensions=_parse_extensions(lines),
        rids=tuple(rid for rid in named if rid in rids)[:_MAX_LAYERS],
        ssrcs=ssrcs,
        repairs=repairs,
    )


def _parse_int(text: str, maximum: int) -> int | None:
    return int(text) if text.isascii() and text.isdigit() and int(text[:11]) <= maximum else None


def _parse_codecs(lines: list[str], kind: str, formats: list[str]) -> tuple[Codec, ...]:
    maps: dict[int, str] = {}
    for value in _values(lines, "rtpmap"):
        number, _, name = value.partition(" ")
        if (payload_type := _parse_int(number, 127)) is not None and number in formats:
            maps[payload_type] = name.strip().lower()
    parameters: dict[int, str] = {}
    for value in _values(lines, "fmtp"):
        number, _, fmtp = value.partition(" ")
        if (payload_type := _parse_int(number, 127)) is not None:
            parameters[payload_type] = fmtp.lower()
    rtx: dict[int, int] = {}
    for payload_type, name in maps.items():
        found = re.search(r"apt=(\d{1,3})\b", parameters.get(payload_type, ""))
        if name == "rtx/90000" and found:
            rtx.setdefault(int(found[1]), payload_type)
    found_codecs: dict[str, Codec] = {}
    for payload_type, name in maps.items():
        fmtp = parameters.get(payload_type, "")
        if kind == "audio" and name == "opus/48000/2":
            found_codecs.setdefault("opus", Codec("opus", payload_type, None))
        elif kind == "video" and name == "vp8/90000":
            found_codecs.setdefault("VP8", Codec("VP8", payload_type, rtx.get(payload_type)))
        elif kind == "video" and name == "h264/90000" and "packetization-mode=1" in fmtp:
            for profile in _H264_PROFILES:
                if f"profile-level-id={profile[:4]}" in fmtp:
                    codec = Codec("H264", payload_type, rtx.get(payload_type), profile)
                    found_codecs.setdefault(profile, codec)
    profiles = [profile for profile in _H264_PROFILES if profile in found_codecs]
    if "a=recvonly" in lines:
        del profiles[1:]
    return tuple(found_codecs[name] for name in ("opus", "VP8", *profiles) if name in found_codecs)


def _parse_extensions(lines: list[str]) -> dict[str, int]:
    found: dict[str, int] = {}
    for value in _values(lines, "extmap"):
        number, _, rest = value.partition(" ")
        uri = rest.partition(" ")[0]
        id = _parse_int(number.partition("/")[0], 255)
        if (
            uri in (MID, RID, REPAIRED_RID, AUDIO_LEVEL, ABS_SEND_TIME, TRANSPORT_CC)
            and id is not None
            and id in EXTENSION_IDS
            and id not in found.values()
        ):
            found.setdefault(uri, id)
    return found


def _parse_ssrcs(lines: list[str]) -> tuple[tuple[int, ...], dict[int, int]]:
    repairs: dict[int, int] = {}
    for value in _values(lines, "ssrc-group")[:8]:
        semantics, *numbers = value.split()
        known = [_parse_int(number, 0xFFFFFFFF) for number in numbers]
        if semantics == "FID" and len(known) == 2:
            media, repair = known
            if media is not None and repair is not None:
                repairs[repair] = media
    ssrcs: dict[int, None] = {}
    for value in _values(lines, "ssrc"):
        ssrc = _parse_int(value.partition(" ")[0], 0xFFFFFFFF)
        if ssrc is not None and len(ssrcs) < 8:
            ssrcs[ssrc] = None
    return tuple(ssrcs), repairs


def build_answer(
    offer: SdpOffer,
    ufrag: str,
    password: str,
    fingerprint: str,
    candidates: Sequence[IceCandidate],
    ssrcs: Mapping[str, SsrcPair],
    version: int,
    stereo: Container[str] = (),
) -> str:
    """Build the answer to an offer.

    The server sends media in receiving sections whose MID is in `ssrcs`, and requests stereo audio
    in those whose MID is in `stereo`.
    """
    host, port = candidates[0].host, candidates[0].port
    family = "IP6" if ":" in host else "IP4"
    bundled = [section.mid for section in offer.sections if not section.rejected]
    lines = [
        "v=0",
        f"o=- 1 {version} IN IP4 127.0.0.1",
        "s=-",
        "t=0 0",
        "a=ice-lite",
        f"a=group:BUNDLE {' '.join(bundled)}",
        "a=msid-semantic: WMS *",
    ]
    for section in offer.sections:
        if section.rejected:
            lines += [
                f"m={section.kind} 0 {section.protocol} {section.formats}",
                "c=IN IP4 0.0.0.0",
                f"a=mid:{section.mid}",
                "a=inactive",
            ]
            continue
        lines += [
            f"m={section.kind} {port} {section.protocol} {_formats(section)}",
            f"c=IN {family} {host}",
            f"a=mid:{section.mid}",
            "a=rtcp-mux",
            f"a=ice-ufrag:{ufrag}",
            f"a=ice-pwd:{password}",
            f"a=fingerprint:sha-256 {fingerprint}",
            "a=setup:passive",
            *_candidate_lines(candidates),
            *_media_lines(section, ssrcs.get(section.mid), stereo=section.mid in stereo),
        ]
    return "\r\n".join([*lines, ""])


def _formats(section: MediaSection) -> str:
    numbers: list[str] = []
    for codec in section.codecs:
        numbers.append(str(codec.payload_type))
        if codec.rtx is not None:
            numbers.append(str(codec.rtx))
    return " ".join(numbers)


def _candidate_lines(candidates: Sequence[IceCandidate]) -> list[str]:
    lines: list[str] = []
    for number, each in enumerate(candidates):
        # Prefer direct routes to relays, then UDP to TCP, then list order.
        priority = (126 << 24) + ((65535 - number - (32768 if each.protocol == "tcp" else 0)) << 8)
        kind = " tcptype passive" if each.protocol == "tcp" else ""
        lines.append(
            f"a=candidate:{number + 1} 1 {each.protocol} {priority + 255} {each.host} {each.port}"
            f" typ host{kind}"
        )
    return [*lines, "a=end-of-candidates"]


def _media_lines(section: MediaSection, own: SsrcPair | None, *, stereo: bool) -> list[str]:
    sends = section.sends and section.usable
    receives = section.receives and section.usable and own is not None
    # A browser never gets back the layers and extensions that one answer omits, so an inactive
    # section keeps everything that it needs to send again.
    may_send = section.usable and (section.sends or not section.receives)
    lines: list[str] = []
    wanted = [MID]
    if section.kind == "audio":
        wanted.append(AUDIO_LEVEL)
    else:
        wanted += [RID, REPAIRED_RID, TRANSPORT_CC] if may_send else []
        wanted += [ABS_SEND_TIME] if receives else []
    lines += [
        f"a=extmap:{section.extensions[uri]} {uri}" for uri in wanted if uri in section.extensions
    ]
    directions = {(True, True): "sendrecv", (True, False): "recvonly", (False, True): "sendonly"}
    lines.append(f"a={directions.get((sends, receives), 'inactive')}")
    for codec in section.codecs:
        number = codec.payload_type
        if codec.name == "opus":
            # Silence suppression would cut the quiet passages from a screen's audio.
            mode = "stereo=1" if stereo else "usedtx=1"
            lines += [
                f"a=rtpmap:{number} opus/48000/2",
                f"a=fmtp:{number} minptime=10;useinbandfec=1;{mode}",
                # No browser offers this, but Chromium follows the answer.
                f"a=rtcp-fb:{number} nack",
            ]
            continue
        lines.append(f"a=rtpmap:{number} {codec.name}/90000")
        if codec.name == "H264":
            lines.append(
                f"a=fmtp:{number} level-asymmetry-allowed=1;packetization-mode=1;"
                f"profile-level-id={codec.profile}"
            )
        lines += [f"a=rtcp-fb:{number} {what}" for what in ("nack", "nack pli", "ccm fir")]
        if may_send and TRANSPORT_CC in section.extensions:
            lines.append(f"a=rtcp-fb:{number} transport-cc")
        if receives:
            lines.append(f"a=rtcp-fb:{number} goog-remb")
        if codec.rtx is not None:
            lines += [f"a=rtpmap:{codec.rtx} rtx/90000", f"a=fmtp:{codec.rtx} apt={number}"]
    if may_send and section.rids:
        lines += [f"a=rid:{rid} recv" for rid in section.rids]
        lines.append(f"a=simulcast:recv {';'.join(section.rids)}")
    if receives and own is not None:
        name = f"hearth-{section.mid}"
        lines.append(f"a=msid:{name} {name}")
        if section.kind == "video":
            lines.append(f"a=ssrc-group:FID {own.ssrc} {own.rtx}")
        lines.append(f"a=ssrc:{own.ssrc} cname:{name}")
        if section.kind == "video":
            lines.append(f"a=ssrc:{own.rtx} cname:{name}")
    return lines
