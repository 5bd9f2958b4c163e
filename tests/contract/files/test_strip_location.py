"""Photos and videos lose their location before they are stored, in each format and on each path."""

import ast
import io
import random
import re
import struct
from typing import get_args

import av
import pytest
from PIL import Image

from hearth.actions.messages.files.assets import store_image
from hearth.actions.messages.files.attachments import receive_upload
from hearth.core.errors import ApiError
from hearth.core.messages.files.strip_metadata import FileType, file_type, may_have_location, strip
from hearth.server.bootstrap import open_runtime
from hearth.store.images import processes
from tests.support.contract.blobs import config_of, pieces
from tests.support.fakes.s3 import fake_s3
from tests.support.paths import ROOT
from tests.support.samples import audio_video
from tests.support.samples.audio_video import box
from tests.support.samples.images import GPS_IFD, data_uri, decode_image, still

HERE = b"+12.3456+065.4321/"
XMP = b"<x:xmpmeta>" + HERE + b"</x:xmpmeta>"
UAS_LOG = bytes.fromhex("060e2b34020b01010e01030101000000")
VIDEOS = {"mp4": "mpeg4", "mov": "mpeg4", "matroska": "mpeg4", "webm": "libvpx", "flv": "flv",
          "asf": "wmv2"}  # fmt: skip


def exif():
    created = Image.Exif()
    created[GPS_IFD] = {1: "N", 2: (12.0, 20.0, 44.0), 18: HERE.decode()}
    return created.tobytes()


def video(form, **options):
    """Return a video from FFmpeg, with a location and a time."""
    out = io.BytesIO()
    with av.open(out, "w", form, options=options) as file:
        file.metadata.update(location=HERE.decode(), creation_time="2024-05-06T07:08:09Z")
        stream = file.add_stream(VIDEOS[form], 10, width=48, height=32)
        file.mux(stream.encode(av.VideoFrame.from_image(decode_image(still(width=48, height=32)))))
        file.mux(stream.encode())
    return out.getvalue()


def with_track(handler, sample):
    """Return a video whose second track has three samples in two chunks."""
    size = len(sample)
    tables = (
        box(b"stsz", struct.pack(">6I", 0, 0, 3, size, size, size)),
        box(b"stsc", struct.pack(">8I", 0, 2, 1, 2, 1, 2, 1, 1)),
        box(b"stco", struct.pack(">4I", 0, 2, 20, 25 + 2 * size)),
    )
    media = box(b"mdia", box(b"hdlr", bytes(8), handler), box(b"minf", box(b"stbl", *tables)))
    movie = box(b"moov", audio_video.track(b"vide", 4, 4), box(b"trak", media))
    return box(b"ftyp", b"mp41") + box(b"mdat", sample * 2, b"frame", sample, b"frame") + movie


@pytest.fixture(scope="module")
def samples():
    movie, tiff = box(b"moov", box(b"udta", box(b"\xa9xyz", HERE))), exif()[6:]
    canon = bytes.fromhex("85c0b687820f11e08111f4ce462b6a48")
    gps = struct.pack("<4sIHHHIII", b"II*\0", 8, 1, 18, 2, len(HERE), 26, 0) + HERE
    tags = box(b"meta", bytes(4), box(b"ilst", box(b"\xa9cmt", HERE)))
    return {
        **{f"a.{k}": still(k, exif=exif()) for k in ("jpeg", "png", "webp", "avif", "tiff")},
        "a.gif": still("gif", comment=HERE),
        "big.tif": still("tiff", big_tiff=True, tiffinfo={700: HERE}),
        "preview.DNG": still("tiff") + still("jpeg", exif=exif()),
        "a.raf": b"FUJIFILMCCD-RAW " + still("jpeg", exif=exif(), xmp=XMP),
        "a.cr3": box(b"ftyp", b"crx ") + box(b"moov", box(b"uuid", canon, box(b"CMT4", gps))),
        "a.psd": b"8BPS\0\x018BIM\x04\x22\0\0" + len(tiff).to_bytes(4) + tiff,
        "a.mrw": b"\0MRM\0\0\0\0\0TTW" + len(tiff).to_bytes(4) + tiff,
        "city.psd": b"8BPS\0\x018BIM\x04\x04\0\0\0\0\0\x17\x1c\x02\x5a\0\x12" + HERE,
        "a.jxl": box(b"JXL ", b"\r\n\x87\n") + box(b"Exif", bytes(4), tiff) + box(b"brob", HERE),
        "a.jp2": still("jpeg2000") + box(b"uuid", b"JpgTiffExif->JP2", tiff),
        "motion.heic": box(b"ftyp", b"heic") + box(b"mpvd", movie) + box(b"sefd", HERE),
        "damaged.heic": box(b"ftyp", b"heic") + b"\0\0\0\x03junk" + exif(),
        "motion.jpg": still("jpeg") + movie,
        "early.mov": box(b"wide") + movie,
        "camcorder.mp4": audio_video.mp4() + box(b"meta", bytes(4), box(b"xml ", HERE)),
        "edited.mp4": audio_video.mp4(box(b"udta", tags, box(b"GPMF", HERE))) + box(b"free", HERE),
        "action.mp4": with_track(b"meta", HERE),
        "drone.mp4": with_track(b"sbtl", b"GPS (" + HERE),
        "dashcam.mp4": box(b"ftyp", b"mp41")
        + box(b"mdat", box(b"free", b"GPS ", HERE))
        + box(b"moov", box(b"gps ", struct.pack(">4I", 0, 1, 20, 12 + len(HERE)))),
        "unindexed.mp4": box(b"ftyp", b"mp41")
        + box(b"mdat", b"frame", box(b"free", b"GPS ", HERE), b"frame", b"freeGPS frame"),
        "a.wav": b"RIFF\0\0\0\0WAVEICMT" + len(HERE).to_bytes(4, "little") + HERE,
        "a.avi": b"RIFF\0\0\0\0AVI " + HERE,
        "a.ts": (b"G@\0\x10\0\0\1\xfc" + UAS_LOG + HERE).ljust(188),
        "a.mkv": video("matroska"),
        "live.webm": video("webm", live="1"),
    }


def test_each_format_loses_its_location(samples):
    for name, data in samples.items():
        clean = strip(file_type(data[:64]), data)
        assert (HERE in data, HERE in clean, may_have_location(name)) == (True, False, True), name
        assert clean.count(b"frame") == data.count(b"frame")
        if name.endswith(("tif", "tiff", "jp2")):
            assert decode_image(clean).tobytes() == decode_image(data).tobytes()
            assert not Image.open(io.BytesIO(clean)).getexif().get_ifd(GPS_IFD)
    formats = {name for group in get_args(FileType) for name in get_args(group)}
    assert {file_type(data[:64]) for data in samples.values()} == formats


def test_other_content_stays():
    subtitled = with_track(b"sbtl", b"Turn on the GPS")
    assert strip("video", subtitled) == subtitled
    assert [file_type(text) for text in (b"The mdat box", b"MMORPG", b"Too wide")] == [None] * 3
    assert not any(map(may_have_location, ("a.zip", "a.pdf", "a.txt")))


@pytest.mark.parametrize("tag", [GPS_IFD, 0x8769], ids=["gps", "exif"])
def test_a_stale_directory_offset_damages_no_pixels(tag):
    """Editors that rewrite a TIFF can copy the offset of a directory without the directory."""
    out = io.BytesIO()
    noise = Image.frombytes("L", (800, 800), random.Random(1).randbytes(640_000))
    noise.save(out, "tiff", tiffinfo={65000: 70_000})
    for offset in range(1000, 1020):
        before, after = (
            struct.pack("<HHII", t, 4, 1, at) for t, at in ((65000, 70_000), (tag, offset))
        )
        data = out.getvalue().replace(before, after)
        assert after in data
        assert hash(strip("tiff", data)) == hash(data)


@pytest.mark.parametrize("form", VIDEOS)
def test_ffmpeg_plays_a_cleaned_video_and_finds_no_location_or_time(form):
    def played(data):
        with av.open(io.BytesIO(data)) as file:
            tags = str([file.metadata, file.streams[0].metadata])
            return tags, [frame.to_image().tobytes() for frame in file.decode(video=0)]

    data = video(form)
    (before, frames), (after, same) = played(data), played(strip(file_type(data[:64]), data))
    assert ("12.34" in before, "12.34" in after, len(same), same) == (True, False, 1, frames)
    assert "2024" not in after or form in ("flv", "asf")


def test_damage_causes_no_errors(samples):
    chance = random.Random(1)
    for data in samples.values():
        for _ in range(100):
            damaged = bytearray(data[: chance.randrange(16, 2 * len(data))])
            for _ in range(4):
                damaged[chance.randrange(len(damaged))] = chance.choice(b"\0\1\x7f\x80\xff")
            assert len(strip(file_type(data[:64]), bytes(damaged))) <= len(damaged) + 2


async def test_no_original_reaches_the_bucket(samples, tmp_path, monkeypatch):
    async with fake_s3() as s3, open_runtime(config_of(s3, tmp_path)) as runtime:
        s3.written.clear()
        photo = samples["a.jpeg"]
        for data in samples.values():
            await receive_upload(runtime, None, "file", "any.bin", None, pieces(data[:2], data[2:]))
        await store_image(runtime, "avatar", data_uri(photo), sender_id=1)
        await runtime.images.store_image(pieces(photo), len(photo), side=16)
        with pytest.raises(ApiError):
            await store_image(runtime, "avatar", data_uri(photo[:300]), sender_id=1)
        monkeypatch.setattr(processes, "REQUEST_TIMEOUT_S", -1)  # The worker fails.
        with pytest.raises(ApiError):
            await receive_upload(runtime, None, "file", "a.jpg", None, pieces(photo))
        assert [HERE in item for item in s3.written] == [False] * (len(samples) + 2)
        assert not list((tmp_path / "drafts").iterdir())


def test_only_known_code_stores_bytes_as_they_are():
    root = ROOT / "hearth"
    found = {
        file.relative_to(root).as_posix()
        for layer in ("actions", "net", "runtime", "server", "commands")
        for file in (root / layer).rglob("*.py")
        if re.search(r"(blobs|parts)\.put\(", source := file.read_text())
        or (
            "assets import" in source
            and any(
                isinstance(n, ast.alias) and n.name == "store_blob"
                for n in ast.walk(ast.parse(source))
            )
        )
    }
    assert found == {
        "actions/messages/files/assets.py",  # Defines `store_blob`.
        "actions/messages/expressions/emojis.py",  # Moves the emojis of early versions unchanged.
        "actions/messages/files/upload_parts.py",  # Encrypted parts, never served.
        "actions/messages/indexing/snapshots.py",  # Encrypted search indexes.
        "actions/webhooks/avatars.py",  # A smaller copy of a cleaned image.
    }
