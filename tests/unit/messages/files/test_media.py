"""Headers of audio and video files: type, length and size, also for damaged files."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.messages.files.media_headers import (
    MediaInfo,
    UnknownMediaError,
    may_be_media,
    read_headers,
    sniff_audio_type,
    to_duration_ms,
)
from hearth.store.images.worker import handle_request
from tests.support.samples import audio_video


def look(data: bytes) -> MediaInfo:
    return read_headers(lambda at, length: data[at : at + length], len(data))


SEEN = {
    "mp4": (
        audio_video.mp4(),
        MediaInfo(content_type="video/mp4", duration_ms=2500, width=640, height=360),
    ),
    "turned": (
        audio_video.mp4(audio_video.track(b"vide", 640, 360, turned=True)),
        MediaInfo(content_type="video/mp4", duration_ms=2500, width=360, height=640),
    ),
    "long numbers": (
        audio_video.mp4(audio_video.track(b"vide", 64, 36, version=1)),
        MediaInfo(content_type="video/mp4", duration_ms=2500, width=64, height=36),
    ),
    "quicktime": (
        audio_video.mp4(brand=b"qt  "),
        MediaInfo(content_type="video/quicktime", duration_ms=2500, width=640, height=360),
    ),
    "fragments": (
        audio_video.mp4(fragments=True),
        MediaInfo(content_type="video/mp4", duration_ms=2500, width=640, height=360),
    ),
    "m4a": (
        audio_video.mp4(audio_video.track(b"soun", 0, 0), brand=b"M4A "),
        MediaInfo(content_type="audio/mp4", duration_ms=2500),
    ),
    "webm": (
        audio_video.webm(),
        MediaInfo(content_type="video/webm", duration_ms=3250, width=320, height=240),
    ),
    "live": (
        audio_video.webm(seconds=None),
        MediaInfo(content_type="video/webm", width=320, height=240),
    ),
    "voice": (audio_video.webm(0, 0), MediaInfo(content_type="audio/webm", duration_ms=3250)),
    "matroska": (
        audio_video.webm(form=b"matroska"),
        MediaInfo(content_type="video/x-matroska", duration_ms=3250, width=320, height=240),
    ),
}


@pytest.mark.parametrize("name", SEEN)
def test_known_formats_are_recognized(name: str) -> None:
    data, media = SEEN[name]
    assert may_be_media(data[:64])
    assert look(data) == media


@pytest.mark.parametrize("name", SEEN)
def test_truncated_files_give_no_wrong_results(name: str) -> None:
    data, media = SEEN[name]
    for end in range(len(data)):
        try:
            found = look(data[:end])
        except UnknownMediaError:
            continue
        assert found.width in (media.width, None)


@given(st.sampled_from(sorted(SEEN)), st.data())
def test_broken_files_raise_no_other_error(name: str, draw: st.DataObject) -> None:
    data = bytearray(SEEN[name][0])
    for at, value in draw.draw(
        st.lists(st.tuples(st.integers(0, len(data) - 1), st.integers(0, 255)), max_size=8)
    ):
        data[at] = value
    reads: list[int] = []

    def read(at: int, length: int) -> bytes:
        reads.append(length)
        return bytes(data[at : at + length])

    try:
        found = read_headers(read, len(data))
    except UnknownMediaError:
        found = None
    assert max(reads) <= 96
    if found is not None and found.width is not None:
        assert 0 < found.width <= 1 << 15


def test_files_with_many_small_parts_are_read_quickly() -> None:
    with pytest.raises(UnknownMediaError, match="too many"):
        look(audio_video.box(b"ftyp", b"isom") + audio_video.box(b"free") * 20_000)
    with pytest.raises(UnknownMediaError, match="too many"):
        look(b"\xec\x80" * 20_000)


@pytest.mark.parametrize(
    ("data", "type"),
    [
        (audio_video.wav(), "audio/wav"),
        (audio_video.mp3(), "audio/mpeg"),
        (b"ID3\x04", "audio/mpeg"),
        (b"#!AMR-WB\n", "audio/amr-wb"),
        (b"\xff\xf1\x7c\x80\0\0\0", None),
        (audio_video.flac(), "audio/flac"),
        (audio_video.opus(), "audio/ogg"),
        (b"OggS" + bytes(24) + b"\x80theora", "video/ogg"),
        (b"FORM\0\0\0\0AIFF", "audio/aiff"),
        ("\N{BYTE ORDER MARK}hello".encode("utf-16-le"), None),
        (b"\xff\xfb\xf0", None),
        (b"RIFF\0\0\0\0WEBP", None),
        (b"hello", None),
        (b"", None),
    ],
)
def test_audio_is_recognized_by_its_first_bytes(data: bytes, type: str | None) -> None:
    assert sniff_audio_type(data[:64]) == type
    assert may_be_media(data[:64]) == (type is not None)


def test_heif_images_are_not_treated_as_videos() -> None:
    assert not may_be_media(audio_video.mp4(brand=b"avif")[:64])


@pytest.mark.parametrize("seconds", [None, 0.0, -1.0, float("nan"), float("inf"), 1e18])
def test_impossible_lengths_are_ignored(seconds: float | None) -> None:
    assert to_duration_ms(seconds) is None
    assert to_duration_ms(0.0001) == 1


@pytest.mark.parametrize("tag", [b"", b"ID3\4\0\0\0\0\1\2" + bytes(130)], ids=["bare", "tagged"])
@pytest.mark.parametrize(
    ("start", "type"), [(b"\xff\xf1\x50\x80\x02\x1f\xfc", "audio/aac"), (b"#!AMR\n", "audio/amr")]
)
def test_recordings_without_a_duration_get_a_type(tmp_path, tag: bytes, start: bytes, type: str):
    (file := tmp_path / "recording").write_bytes(tag + start + bytes(9))
    assert handle_request({"do": "measure", "file": str(file)})["content_type"] == type
