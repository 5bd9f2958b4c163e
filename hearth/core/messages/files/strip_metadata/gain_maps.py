"""Rebuilds the JPEG segments that link an HDR photo to its gain map, a second JPEG in the file.

The original XMP can hold a location, so only the gain map's numbers are copied from it.
Sources: Ultra HDR 1.1, ISO 21496-1, Multi-Picture Format (CIPA DC-007).
"""

import re
import struct
from collections.abc import Sequence

_XMP, _ISO = b"http://ns.adobe.com/xap/1.0/\0", b"urn:iso:std:iso:ts:21496:-1\0"
_MAX_ISO_BYTES = len(_ISO) + 141
"""The parameters of three color channels."""

_PROPERTY = re.compile(
    rb"[\s<](hdrgm:(?:Version|GainMapM(?:in|ax)|Gamma|Offset[SH]DR|HDRCapacityM(?:in|ax)"
    rb"|BaseRenditionIsHDR)|HDRGainMap:HDRGainMap(?:Version|Headroom))"
    rb"""(?:\s*=\s*["']([^"']{1,40})|>(.{1,500}?)</\1>)""",
    re.DOTALL,
)
_VALUE = re.compile(rb"-?\d[\d.eE+-]{0,30}|True|False")
_ADOBE = b' xmlns:hdrgm="http://ns.adobe.com/hdr-gain-map/1.0/"'
_APPLE = (
    b' xmlns:HDRGainMap="http://ns.apple.com/HDRGainMap/1.0/"'
    b' xmlns:apdi="http://ns.apple.com/pixeldatainfo/1.0/"'
)
_APPLE_TYPE = b"urn:com:apple:photo:2020:aux:hdrgainmap"
_CONTAINER = (
    b' xmlns:Container="http://ns.google.com/photos/1.0/container/"'
    b' xmlns:Item="http://ns.google.com/photos/1.0/container/item/" hdrgm:Version="1.0"'
)
_ITEM = b'<rdf:li rdf:parseType="Resource"><Container:Item Item:Mime="image/jpeg" %b/></rdf:li>'
_MPF_BYTES = 90


def gain_map_header(payloads: Sequence[bytes]) -> bytes:
    """Return a gain map's parameters, given its metadata segments. Other images have none."""
    xmp = b"".join(payload for payload in payloads if payload.startswith(_XMP))
    properties = {name: _VALUE.findall(a or b)[:3] for name, a, b in _PROPERTY.findall(xmp)}
    attributes = elements = header = b""
    for name, values in sorted(properties.items()):
        if len(values) > 1:
            elements += _sequence(name, b"".join(_element(b"rdf:li", value) for value in values))
        elif values and name.startswith(b"hdrgm"):
            attributes += b' %b="%b"' % (name, values[0])
        elif values:
            elements += _element(name, values[0])
    if _APPLE_TYPE in xmp:
        elements += _element(b"apdi:AuxiliaryImageType", _APPLE_TYPE)
    if _APPLE_TYPE in xmp or b"hdrgm:GainMapMax" in properties:
        header = _xmp_segment(_ADOBE + _APPLE + attributes, elements)
    iso = next((payload for payload in payloads if payload.startswith(_ISO)), b"")
    has_parameters = len(iso) > len(_ISO) + 4
    return header + _segment(0xE2, iso[:_MAX_ISO_BYTES]) if has_parameters else header


def primary_header(map_header: bytes, map_bytes: int, before_bytes: int, after_bytes: int) -> bytes:
    """Return the segments that point to the gain map, for insertion between the photo's bytes."""
    header = b""
    if b"hdrgm:GainMapMax" in map_header:
        gain_map = b'Item:Semantic="GainMap" Item:Length="%d"' % map_bytes
        items = _ITEM % b'Item:Semantic="Primary"' + _ITEM % gain_map
        header += _xmp_segment(_ADOBE + _CONTAINER, _sequence(b"Container:Directory", items))
    if _ISO in map_header:
        header += _segment(0xE2, _ISO + bytes(4))
    photo_bytes = before_bytes + len(header) + _MPF_BYTES + after_bytes
    index = (
        b"MPF\0MM\0*\0\0\0\x08\0\x03",
        struct.pack(">HHI4s", 0xB000, 7, 4, b"0100"),  # Version
        struct.pack(">HHII", 0xB001, 4, 1, 2),  # Number of images
        struct.pack(">HHII4x", 0xB002, 7, 32, 50),  # Size and offset of their entries
        struct.pack(">III4x", 0x030000, photo_bytes, 0),
        struct.pack(">III4x", 0, map_bytes, _MPF_BYTES - 8 + after_bytes),
    )
    return header + _segment(0xE2, b"".join(index))


def _element(name: bytes, content: bytes, attributes: bytes = b"") -> bytes:
    return b"<%b%b>%b</%b>" % (name, attributes, content, name)


def _sequence(name: bytes, items: bytes) -> bytes:
    return _element(name, _element(b"rdf:Seq", items))


def _xmp_segment(attributes: bytes, elements: bytes) -> bytes:
    xml = _element(b"rdf:Description", elements, b' rdf:about=""' + attributes)
    xml = _element(b"rdf:RDF", xml, b' xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#"')
    return _segment(0xE1, _XMP + _element(b"x:xmpmeta", xml, b' xmlns:x="adobe:ns:meta/"'))


def _segment(marker: int, payload: bytes) -> bytes:
    return struct.pack(">BBH", 0xFF, marker, len(payload) + 2) + payload
