"""Removing metadata from images and videos, also from damaged files."""

from io import BytesIO
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hearth.core.messages.files.images import InputImageType, sniff_image_type
from hearth.core.messages.files.media_headers import read_headers
from hearth.core.messages.files.strip_metadata import strip
from tests.support.call_count import count_calls
from tests.support.samples import audio_video
from tests.support.samples.audio_video import box
from tests.support.samples.images import SECRET, animation, decode_image, photograph, still

TYPES: tuple[InputImageType, ...] = ("png", "jpeg", "gif", "webp", "avif")


def made(kind: InputImageType) -> bytes:
    return still("gif", comment=SECRET) if kind == "gif" else photograph(kind)


@pytest.mark.parametrize("kind", TYPES)
def test_removing_metadata_keeps_the_pixels(kind: InputImageType) -> None:
    data = made(kind)
    assert SECRET in data
    clean = strip(kind, data)
    assert SECRET not in clean
    image = decode_image(clean)
    assert dict(image.getexif()) == {}
    assert image.tobytes() == decode_image(data).tobytes()
    assert strip(kind, clean) == clean


@pytest.mark.parametrize("kind", ["png", "jpeg", "webp"])
@pytest.mark.parametrize("orientation", [2, 3, 6, 8])
def test_only_the_orientation_is_kept(kind: InputImageType, orientation: int) -> None:
    clean = strip(kind, photograph(kind, orientation))
    assert SECRET not in clean
    assert dict(decode_image(clean).getexif()) == {0x0112: orientation}
    assert strip(kind, clean) == clean


def test_the_orientation_of_a_png_file_precedes_its_pixels() -> None:
    clean = strip("png", photograph("png", 6))
    start = clean.index(b"eXIf") - 4
    end = clean.index(b"IDAT") - 4
    late = clean[:start] + clean[end:-12] + clean[start:end] + clean[-12:]
    assert strip("png", late) == clean


def test_texts_are_removed_from_png_files() -> None:
    from PIL.PngImagePlugin import PngInfo

    info = PngInfo()
    info.add_text("Author", SECRET.decode())
    info.add_itxt("XML:com.adobe.xmp", SECRET.decode())
    data = still("png", pnginfo=info)
    assert data.count(SECRET) == 2
    assert strip("png", data) == still("png")


@pytest.mark.parametrize("kind", ["avif", "heic"])
def test_avif_and_heif_files_keep_their_length(kind: InputImageType) -> None:
    data = photograph("avif").replace(b"ftypavif", b"ftyp" + kind.encode())
    data = data + (40).to_bytes(4) + b"uuid" + bytes(16) + SECRET.ljust(16)
    clean = strip(kind, data)
    assert len(clean) == len(data)
    assert data.count(SECRET) == 2
    assert SECRET not in clean


def test_the_location_is_removed_from_phone_videos() -> None:
    place = audio_video.box(b"\xa9xyz", b"\0\x12\x15\xc7", SECRET)
    title = audio_video.box(b"meta", bytes(4), b"A song")
    notes = [
        audio_video.box(b"udta", place, title, bytes(4)),
        audio_video.box(b"meta", audio_video.box(b"keys", b"location"), SECRET),
        audio_video.box(b"trak", audio_video.box(b"udta", audio_video.box(b"loci", SECRET))),
    ]
    data = audio_video.mp4(audio_video.track(b"vide", 640, 360), *notes)
    clean = strip("video", data)
    assert data.count(SECRET) == 3
    assert SECRET not in clean
    assert b"A song" in clean
    assert len(clean) == len(data)

    def read(at: int, length: int) -> bytes:
        return clean[at : at + length]

    assert read_headers(read, len(clean)).width == 640
    assert strip("video", audio_video.mp4()) == audio_video.mp4()


def test_the_location_is_removed_wherever_programs_write_it() -> None:
    handler = audio_video.box(b"hdlr", bytes(8), b"mdta", bytes(12))
    copied = audio_video.box(b"meta", bytes(4), handler, audio_video.box(b"ilst", SECRET))
    damaged = (5).to_bytes(4) + b"junk"
    places = audio_video.box(b"udta", copied, audio_video.box(b"XMP_", SECRET), damaged)
    kind = bytes.fromhex("be7acfcb97a942e89c71999491e3afac")
    data = audio_video.mp4(audio_video.track(b"vide", 640, 360), places)
    data += audio_video.box(b"uuid", kind, SECRET) + damaged
    clean = strip("video", data)
    assert data.count(SECRET) == 3
    assert SECRET not in clean
    assert len(clean) == len(data)


def test_color_profiles_are_kept() -> None:
    from PIL import ImageCms

    profile = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    for kind in ("png", "jpeg", "webp", "avif"):
        data = still(kind, icc_profile=profile)
        assert decode_image(strip(kind, data)).info["icc_profile"] == profile


@pytest.mark.parametrize(
    ("kind", "more"), [("jpeg", {"progressive": True}), ("jpeg", {"restart_marker_rows": 1})]
)
def test_progressive_jpegs_are_cleaned(kind: InputImageType, more: dict[str, Any]) -> None:
    data = still(kind, 300, 200, **more)
    assert strip(kind, data) == data


@pytest.mark.parametrize("kind", ["gif", "webp", "png", "avif"])
def test_animations_are_kept(kind: InputImageType) -> None:
    data = animation(kind)
    clean = decode_image(strip(kind, data))
    assert (clean.n_frames, clean.info["duration"]) == (3, 70)
    for frame in range(3):
        clean.seek(frame)
        original = decode_image(data)
        original.seek(frame)
        assert clean.convert("RGBA").tobytes() == original.convert("RGBA").tobytes()


@pytest.mark.parametrize("kind", ["png", "jpeg", "gif", "webp"])
def test_data_after_the_end_is_removed(kind: InputImageType) -> None:
    data = still(kind)
    assert strip(kind, data + b"<script>" + SECRET) == data


@pytest.mark.parametrize("kind", ["png", "jpeg", "webp", "avif"])
def test_truncated_images_contain_no_metadata(kind: InputImageType) -> None:
    data = made(kind)
    for length in range(16, len(data) - 1, max(1, len(data) // 60)):
        clean = strip(kind, data[:length])
        assert SECRET[:8] not in clean
        assert len(clean) <= length + 2


def test_a_truncated_jpeg_can_still_be_opened() -> None:
    whole = still("jpeg", 400, 300, progressive=True)
    for missing in (1, 2, 3, 100, len(whole) // 2):
        assert decode_image(strip("jpeg", whole[:-missing])).size == (400, 300)


@given(kind=st.sampled_from(TYPES), at=st.floats(0, 1), junk=st.binary(max_size=40))
@settings(max_examples=300, deadline=None)
def test_damaged_images_are_cleaned_as_far_as_possible(
    kind: InputImageType, at: float, junk: bytes
) -> None:
    data = made(kind)
    place = 12 + int(at * (len(data) - 12))
    clean = strip(kind, data[:place] + junk + data[place:])
    assert len(clean) <= len(data) + len(junk) + 2


@given(kind=st.sampled_from([*TYPES, "heic", "video"]), junk=st.binary(max_size=400))
def test_random_content_causes_no_errors(kind: InputImageType, junk: bytes) -> None:
    begin = {
        "png": b"\x89PNG\r\n\x1a\n",
        "jpeg": b"\xff\xd8\xff",
        "gif": b"GIF89a",
        "webp": b"RIFF\xff\xff\0\0WEBP",
    }.get(kind, b"\0\0\0\x10ftyp" + kind.encode() + b"\0\0\0\0")
    assert len(strip(kind, begin + junk)) <= len(begin + junk) + 2


@pytest.mark.parametrize(
    "text", ["GIF89a is a format, and this is a text about it.", "GIF89a!", "GIF89a"]
)
def test_texts_that_start_like_a_gif_are_no_images(text: str) -> None:
    assert sniff_image_type(text.encode()) is None


def test_only_the_first_image_of_a_phone_photo_is_kept() -> None:
    from PIL import Image

    image = decode_image(still("jpeg", 400, 300))
    out = BytesIO()
    image.save(out, "MPO", save_all=True, append_images=[image.resize((40, 30))])
    clean = decode_image(strip("jpeg", out.getvalue()))
    assert (clean.format, clean.size) == ("JPEG", (400, 300))
    assert isinstance(clean, Image.Image)


def crowded_video(count: int) -> bytes:
    """Return `count` fragments, and as many tracks of sensor data that each claim every byte."""
    one, many = (1).to_bytes(4), (1 << 30).to_bytes(4)
    tables = box(b"stsz", bytes(4), one), box(b"stsc", bytes(8), one, many, one)
    samples = box(b"minf", box(b"stbl", *tables, box(b"stco", bytes(12))))
    media = box(b"mdia", box(b"hdlr", bytes(8), b"meta"), samples)
    movie = box(b"moov", box(b"trak", box(b"tkhd", bytes(20)), media) * count, box(b"mvex"))
    fragment = box(b"moof", box(b"traf", box(b"tfhd", bytes(8))))
    return box(b"ftyp", b"isom") + movie + fragment * count


def test_the_work_for_a_video_grows_only_with_its_size() -> None:
    few, many = (count_calls(strip, "video", crowded_video(count)) for count in (4, 40))
    assert many < 12 * few
