"""An HDR photo keeps its gain map, and still loses its location. Pillow reads the result."""

from io import BytesIO
from pathlib import Path

import pytest
from defusedxml.ElementTree import fromstring
from PIL import Image

from hearth.core.messages.files.strip_metadata import strip
from hearth.store.images.worker import handle_request
from tests.support.samples.images import SECRET, decode_image

ISO = b"urn:iso:std:iso:ts:21496:-1\0" + bytes(range(61))
PARAMETERS = {
    "android": b' hdrgm:GainMapMax="2.5"',
    "lightroom": b"<hdrgm:GainMapMax><rdf:Seq>%b</rdf:Seq></hdrgm:GainMapMax>"
    % (b"<rdf:li>1.5</rdf:li>" * 3),
    "apple": b"<apdi:AuxiliaryImageType>urn:com:apple:photo:2020:aux:hdrgainmap<",
    "iso": ISO,
}


def hdr_photo(kind: str) -> bytes:
    """Return a sideways photo, followed by a preview, a gain map and a motion photo's video."""
    photo, gain_map = Image.new("RGB", (64, 32), "teal"), Image.new("L", (16, 8), 200)
    exif, out = Image.Exif(), BytesIO()
    exif.update({0x0112: 6, 0x010F: SECRET.decode()})
    gain_map.encoderinfo = {"xmp": PARAMETERS[kind] + b' hdrgm:Place="%b"' % SECRET}
    if kind == "iso":
        gain_map.encoderinfo = {"extra": b"\xff\xe2" + (len(ISO) + 2).to_bytes(2) + ISO}
    extras = [photo.resize((8, 4)), gain_map]
    photo.save(out, "MPO", save_all=True, append_images=extras, exif=exif, xmp=SECRET)
    return out.getvalue() + SECRET


@pytest.mark.parametrize("kind", PARAMETERS)
def test_an_upload_keeps_only_the_gain_map(kind: str, tmp_path: Path) -> None:
    source, target = tmp_path / "source", tmp_path / "target"
    source.write_bytes(hdr_photo(kind))
    info = handle_request({"do": "clean", "file": str(source), "into": str(target)})
    assert (info["width"], info["height"], info["animated"]) == (32, 64, False)
    clean = target.read_bytes()
    assert SECRET not in clean
    assert strip("jpeg", clean) == clean

    photo = decode_image(clean)
    first, second = photo._getmp()[0xB002]
    assert clean.index(b"MPF\0") + 4 + second["DataOffset"] == first["Size"]
    assert first["Size"] + second["Size"] == len(clean)
    gain_map = decode_image(clean[first["Size"] :])
    assert gain_map.tobytes() == bytes([200]) * 16 * 8
    assert PARAMETERS[kind] in clean[first["Size"] :]
    if kind in ("android", "lightroom"):
        assert str(second["Size"]) in [*fromstring(photo.info["xmp"]).iter()][-1].attrib.values()
        assert fromstring(gain_map.info["xmp"]).tag.endswith("xmpmeta")


def test_a_truncated_photo_loses_its_location() -> None:
    data = hdr_photo("android")
    assert not any(SECRET in strip("jpeg", data[:end]) for end in range(0, len(data), 7))
