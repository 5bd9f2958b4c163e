"""Audio and video containers lose their location, and no format loses other content with it."""

import base64
import io
import random
import struct
import zlib
from fractions import Fraction

import av
import pytest
from PIL import Image, PngImagePlugin, TiffImagePlugin

from hearth.core.messages.files.strip_metadata import file_type, strip, texts
from tests.support.samples.images import GPS_IFD, decode_image, still

HERE = "+12.3456+065.4321/"
PLACE = "Lindenweg 12"
FLIGHT_LOG = b"[iso: 100] [latitude: 12.3456] [longitude: 65.4321]"

SOUNDS = {
    "mp3": ("mp3", "libmp3lame", {}),
    "mp3 with ID3v2.3": ("mp3", "libmp3lame", {"id3v2_version": "3"}),
    "aac": ("adts", "aac", {"write_id3v2": "1"}),
    "aac with APE": ("adts", "aac", {"write_apetag": "1"}),
    "opus": ("ogg", "libopus", {}),
    "ogg flac": ("ogg", "flac", {}),
    "flac": ("flac", "flac", {}),
    "wav": ("wav", "pcm_s16le", {}),
    "rf64": ("wav", "pcm_s16le", {"rf64": "always"}),
    "aiff": ("aiff", "pcm_s16be", {"write_id3v2": "1"}),
    "caf": ("caf", "pcm_s16le", {}),
    "wavpack": ("wv", "wavpack", {}),
    "m4a": ("mp4", "aac", {}),
    "mov": ("mov", "aac", {}),
    "keyed mp4": ("mp4", "aac", {"movflags": "use_metadata_tags"}),
    "mka": ("matroska", "libopus", {}),
    "avi": ("avi", "pcm_s16le", {}),
}


def clean(data):
    return strip(file_type(data[:64]), data)


def cover(kind="jpeg"):
    exif = Image.Exif()
    exif[GPS_IFD] = {1: "N", 28: PLACE}
    return still(kind, exif=exif.tobytes())


def chapter(index, title):
    times = {"start": index, "end": index + 1, "time_base": Fraction(1, 10)}
    return {"id": index + 1, "metadata": {"title": title}, **times}


def sound(name, chapters=(), **tags):
    form, codec, options = SOUNDS[name]
    out = io.BytesIO()
    with av.open(out, "w", form, options=options) as file:
        file.metadata.update(title="Location 12", artist="The GPS", **tags)
        file.set_chapters([chapter(*numbered) for numbered in enumerate(chapters)])
        stream = file.add_stream(codec, 48_000, layout="mono")
        frame = av.AudioFrame("s16", "mono", 9600)
        frame.planes[0].update(random.Random(1).randbytes(19_200))
        frame.sample_rate, frame.pts = 48_000, 0
        file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return out.getvalue()


def play(data):
    """Return the tags and the sound. FFmpeg skips Ogg pages with a wrong checksum."""
    with av.open(io.BytesIO(data)) as file:
        tags = {**file.metadata, **file.streams.audio[0].metadata}
        packets = [bytes(packet) for packet in file.demux(audio=0)]
    return {name.lower(): value for name, value in tags.items()}, packets


@pytest.mark.parametrize("name", SOUNDS)
def test_a_sound_loses_only_its_location(name):
    data = sound(name, location=HERE, comment="Owls at 12.3456, 65.4321 by night")
    (before, packets), (after, same) = play(data), play(clean(data))
    assert (b"3456" in data, b"3456" in clean(data)) == (True, False)
    assert same == packets
    assert (after["title"], after["artist"]) == (before["title"], before["artist"])
    assert after["comment"] == "Owls at 00.0000, 00.0000 by night"


@pytest.mark.parametrize("name", ["mp3", "aac with APE", "opus", "flac", "mka", "keyed mp4"])
def test_the_name_of_a_place_is_removed(name):
    data = sound(name, location=PLACE)
    assert (PLACE.encode() in data, PLACE.encode() in clean(data)) == (True, False)


@pytest.mark.parametrize("name", ["mp3", "aac with APE", "opus", "flac", "wav", "aiff", "caf"])
def test_a_sound_without_a_location_is_unchanged(name):
    data = sound(name, comment="Take 2")
    assert clean(data) == data


@pytest.mark.parametrize("kind", ["jpeg", "png", "webp"])
def test_a_cover_that_spans_ogg_pages_loses_its_location(kind):
    picture = bytes(70_000) + cover(kind)
    data = sound("opus", COVERART=base64.b64encode(picture).decode())
    cleaned = base64.b64decode(play(clean(data))[0]["coverart"])[70_000:]
    assert PLACE.encode() not in cleaned
    assert decode_image(cleaned).tobytes() == decode_image(cover(kind)).tobytes()


@pytest.mark.parametrize("kind", ["jpeg", "png"])
@pytest.mark.parametrize("name", ["mp3", "flac", "m4a"])
def test_a_cover_loses_its_location(name, kind):
    form, codec, options = SOUNDS[name]
    out = io.BytesIO()
    with av.open(out, "w", form, options=options) as file:
        audio = file.add_stream(codec, 48_000, layout="mono")
        picture = file.add_stream({"jpeg": "mjpeg", "png": "png"}[kind], width=8, height=8)
        picture.pix_fmt = {"jpeg": "yuvj420p", "png": "rgb24"}[kind]
        picture.disposition = av.stream.Disposition.attached_pic
        packet = av.Packet(cover(kind))
        packet.stream, packet.pts, packet.dts, packet.time_base = picture, 0, 0, Fraction(1, 10)
        file.mux(packet)
        frame = av.AudioFrame("s16", "mono", 9600)
        frame.sample_rate = 48_000
        frame.planes[0].update(bytes(19_200))
        file.mux([*audio.encode(frame), *audio.encode()])
    assert PLACE.encode() in out.getvalue()
    with av.open(io.BytesIO(clean(out.getvalue()))) as file:
        cleaned = bytes(next(file.demux(video=0)))
    assert PLACE.encode() not in cleaned
    assert decode_image(cleaned).tobytes() == decode_image(cover(kind)).tobytes()


def id3(version, flags, body):
    size = bytes(len(body) >> shift & 0x7F for shift in (21, 14, 7, 0))
    return b"ID3" + bytes((version, 0, flags)) + size + body


def frame(name, content, flags=0):
    return name + struct.pack(">IH", len(content), flags) + content


@pytest.mark.parametrize(
    "tag",
    [
        id3(2, 0, b"TXX\0\0\x11\0GPS\0" + PLACE.encode()),
        id3(3, 0, frame(b"TXXX", b"\1" + "GPS\0".encode("utf-16") + PLACE.encode())),
        id3(3, 0, frame(b"COMM", b"\1eng" + f"\0{HERE}".encode("utf-16"))),
        id3(3, 0x80, frame(b"APIC", b"\0\0\3\0" + cover()).replace(b"\xff", b"\xff\0")),
        id3(3, 0x40, b"\0\0\0\6" + bytes(6) + frame(b"TXXX", b"\0GPS\0" + PLACE.encode())),
        id3(3, 0, frame(b"TXXX", bytes(4) + zlib.compress(b"\0GPS\0" + PLACE.encode(), 0), 0x80)),
        id3(4, 0, b"") + id3(4, 0, frame(b"TXXX", b"\0GPS\0" + PLACE.encode())),
    ],
    ids=["2.2", "UTF-16 name", "UTF-16 text", "unsynchronized", "extended", "compressed", "second"],
)
def test_each_kind_of_id3_tag_is_cleaned(tag):
    secrets = PLACE.encode(), "3456".encode("utf-16-le")
    assert any(secret in tag for secret in secrets)
    cleaned = clean(tag + b"sound")
    assert not any(secret in cleaned for secret in secrets)
    assert cleaned[len(tag) :] == b"sound"


def test_samples_that_look_like_coordinates_stay():
    data = b"RIFF\0\0\0\0WAVEdata" + len(HERE).to_bytes(4, "little") + HERE.encode()
    assert clean(data) == data


@pytest.mark.parametrize(
    ("form", "codec", "options"),
    [
        ("matroska", "subrip", {}),
        ("webm", "webvtt", {"live": "1"}),
        ("mp4", "mov_text", {}),
        ("mp4", "mov_text", {"movflags": "frag_every_frame+empty_moov"}),
        ("mp4", "mov_text", {"movflags": "frag_every_frame+empty_moov+default_base_moof"}),
    ],
)
def test_subtitles_lose_only_their_coordinates(form, codec, options):
    out, lines = io.BytesIO(), [b"Turn on the GPS at 10.30", FLIGHT_LOG]
    with av.open(out, "w", form, options=options) as file:
        stream = file.add_mux_stream(codec)
        for second, line in enumerate(lines):
            packet = av.Packet(len(line).to_bytes(2) + line if form == "mp4" else line)
            packet.stream, packet.time_base = stream, Fraction(1)
            packet.pts, packet.dts, packet.duration = second, second, 1
            file.mux(packet)
    with av.open(io.BytesIO(clean(out.getvalue()))) as file:
        shown = b"".join(bytes(packet) for packet in file.demux())
    assert lines[0] in shown
    assert b"[iso: 100] [latitude: 00.0000] [longitude: 00.0000]" in shown


def test_compressed_subtitles_lose_only_their_coordinates():
    out = io.BytesIO()
    lines = [b"Turn on the GPS at 10.30", FLIGHT_LOG, b"lat: 1.2345 lat: 1.2345", b"x"]
    # FFmpeg can't compress a track, so its settings take the place of the track's name.
    name, compression = b"\x53\x6e\x8a" + b"n" * 10, bytes.fromhex("6d808a 624087 503484 42548100")
    with av.open(out, "w", "matroska", options={"write_crc32": "0"}) as file:
        stream = file.add_mux_stream("subrip")
        stream.metadata["title"] = "n" * 10
        for second, line in enumerate(lines):
            packet = av.Packet(zlib.compress(line))
            packet.stream, packet.time_base = stream, Fraction(1)
            packet.pts, packet.dts, packet.duration = second, second, 1
            file.mux(packet)
    with av.open(io.BytesIO(clean(out.getvalue().replace(name, compression)))) as file:
        shown = [bytes(packet) for packet in file.demux() if packet.size]
    assert shown == [texts.mask(line) for line in lines] != lines


@pytest.mark.parametrize("name", ["mp3", "aiff", "opus", "m4a", "mov", "mka"])
def test_chapters_lose_only_their_coordinates(name):
    data = clean(sound(name, chapters=["Dawn", "Owls at 12.3456, 65.4321"]))
    assert b"3456" not in data
    with av.open(io.BytesIO(data)) as file:
        found = [(each["start"] > 0, each["metadata"]["title"]) for each in file.chapters()]
    assert found == [(False, "Dawn"), (True, "Owls at 00.0000, 00.0000")]


def test_the_attachments_of_a_video_lose_their_location():
    out = io.BytesIO()
    with av.open(out, "w", "matroska") as file:
        stream = file.add_stream("mpeg4", 10, width=48, height=32)
        file.add_attachment("cover.jpg", "image/jpeg", cover())
        file.add_attachment("a.gpx", "text/xml", b'<trkpt lat="12.3456" lon="65.4321"/>')
        file.add_attachment("a.ttf", "font/ttf", b"\0\1font 1234\0\0")
        file.mux(stream.encode(av.VideoFrame.from_image(decode_image(still(width=48, height=32)))))
        file.mux(stream.encode())
    cleaned = clean(out.getvalue())
    found = [text in cleaned for text in (PLACE.encode(), b"3456", b"4321", b"font 1234")]
    assert found == [False, False, False, True]


def test_a_camcorders_position_is_removed_across_packets():
    start = bytes.fromhex("17ee8c60f84d11d98cd60800200c9a66") + b"MDPM\3"
    entries = b"\x18date\xb2\0\0\3\1\x77\xb3lati"
    unit = (b"\0\0\1\xe0".ljust(170) + start + entries + b"\xb4next").ljust(368)
    data = b"timeG@\0\x10" + unit[:184] + b"timeG\0\0\x11" + unit[184:]
    assert clean(data) == data.replace(b"\x77\xb3lati", b"\xff\xb3\xff\xff\xff\xff")


@pytest.mark.parametrize(
    "text",
    ["GPS (65.4321, 12.3456, 18)", "HOME(W: 65.4321, N: 12.3456)", "12.3456N 65.4321E",
     "N12.3456 E65.4321", "$GPRMC,1,A,1234.56,N", "Loc Position: 12.3456 65.4321",
     "WGS84, 12.34560, N, 65.43210, E", "GPS: 12°34'56\"N", '{"lat": 12.3456, "lng": 65.4321}'],
)  # fmt: skip
def test_coordinates_are_masked(text):
    assert not {*b"3456"} & {*texts.mask(text.encode()).removeprefix(b"WGS84")}


@pytest.mark.parametrize(
    "text", [rb"{\pos(123.4567,45.6789)}Hi", b"m 12.3456 34.5678", b"-6.50 dB", b"GPS: off at 9"]
)
def test_other_numbers_stay(text):
    assert texts.mask(text) == text


@pytest.mark.parametrize(
    "text", [b"<gps>" * 100_000, b"<" + b"gps" * 100_000], ids=["tags", "name"]
)
def test_unclosed_xml_is_read_once(text):
    """Reading the rest again for each repetition would exceed the test's timeout."""
    data = b"RIFF\0\0\0\0WAVEiXML" + len(text).to_bytes(4, "little") + text
    assert b"<gps>" not in clean(data)


def test_a_png_keeps_what_editors_store():
    info = PngImagePlugin.PngInfo()
    work = {"mxfile": "<mxfile/>", "workflow": "[0.12345, 0.54321]", "Title": "Plan"}
    for keyword, text in work.items():
        info.add_text(keyword, text)
    info.add_itxt("plantuml", "@startuml", zip=True)
    info.add(b"npTc", b"nine patch")
    expected = still("png", pnginfo=info)
    info.add_text("Comment", HERE, zip=True)
    info.add_itxt("Description", HERE, zip=True)
    for keyword in ("Location", "exif:Make", "exif", "Raw profile type exif"):
        info.add_text(keyword, PLACE)
    assert clean(still("png", pnginfo=info)) == expected


PATH = b"8BIM\x07\xd0\x04Path\0\0\0\0\x04knot"
IPTC = b"\x1c\x02\x05\0\x05Title\x1c\x02\x5a\0\x0c" + PLACE.encode()
RESOURCES = b"8BIM\x04\x04\0\0" + len(IPTC).to_bytes(4) + IPTC + b"\0" + PATH


def test_a_tiff_keeps_its_paths_and_captions():
    xmp = (
        f'<x:xmpmeta><rdf:Description crs:Exposure="1" exif:GPSLatitude="{PLACE}">'
        f"<photoshop:City>{PLACE}</photoshop:City><dc:rights>Mine</dc:rights>"
        f'<ext:LocationShown ext:Sub="{PLACE}"/></rdf:Description></x:xmpmeta>'
    )
    tags = TiffImagePlugin.ImageFileDirectory_v2()
    for tag, value in ((0x8649, RESOURCES), (0x83BB, IPTC), (700, xmp.encode())):
        tags[tag], tags.tagtype[tag] = value, 7
    cleaned = clean(still("tiff", tiffinfo=tags))
    assert PLACE.encode() not in cleaned
    assert cleaned.count(b"Title") == 2
    for kept in (PATH, b'crs:Exposure="1"', b"<dc:rights>Mine</dc:rights>", b"</rdf:Description>"):
        assert kept in cleaned


def test_a_jpeg_keeps_its_paths_and_projection():
    xmp = f'<x:xmpmeta GPano:ProjectionType="equirectangular" exif:GPSLatitude="{PLACE}"/>'
    photoshop = b"Photoshop 3.0\0" + RESOURCES
    segment = b"\xff\xed" + (len(photoshop) + 2).to_bytes(2) + photoshop
    cleaned = clean(still("jpeg", xmp=xmp.encode(), extra=segment))
    assert PLACE.encode() not in cleaned
    assert PATH in cleaned
    assert b'GPano:ProjectionType="equirectangular"' in decode_image(cleaned).info["xmp"]
    assert clean(cleaned) == cleaned


@pytest.mark.parametrize("name", SOUNDS)
def test_damage_causes_no_errors(name):
    chance, data = random.Random(1), sound(name, location=HERE)
    kind = file_type(data[:64])
    for _ in range(100):
        damaged = bytearray(data[: chance.choice((chance.randrange(16, 600), len(data)))])
        for _ in range(4):
            damaged[chance.randrange(-16, 400) % len(damaged)] = chance.choice(b"\0\1\x7f\x80\xff")
        assert len(strip(kind, bytes(damaged))) == len(damaged)
