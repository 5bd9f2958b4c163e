"""Detection of image formats, and data URIs."""

import base64

import pytest

from hearth.core.messages.files.images import parse_data_uri, sniff_image_type

PNG = b"\x89PNG\r\n\x1a\nrest"


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (PNG, "png"),
        (b"\xff\xd8\xff\xe0", "jpeg"),
        (b"GIF89a\x10\0\x10\0\xf0\0\0", "gif"),
        (b"GIF89a rest", None),
        (b"RIFF\0\0\0\0WEBPVP8X", "webp"),
        (b"RIFF\0\0\0\0WAVE", None),
        (b"\0\0\0\x1cftypavif\0\0\0\0", "avif"),
        (b"\0\0\0\x1cftypmif1\0\0\0\0mif1avif", "avif"),
        (b"\0\0\0\x1cftypmif1\0\0\0\0mif1heic", "heic"),
        (b"\0\0\0\x1cftypheic\0\0\0\0", "heic"),
        (b"\0\0\0\x1cftypisom\0\0\0\0", None),
        (b"<svg onload=alert(1)>", None),
        (b"", None),
    ],
)
def test_the_first_bytes_decide_the_format(data: bytes, kind: str | None) -> None:
    assert sniff_image_type(data) == kind


def test_data_uris() -> None:
    text = base64.b64encode(PNG).decode()
    assert parse_data_uri(f"data:image/png;base64,{text}") == PNG
    # Some clients send no type or a wrong one. The content decides.
    assert parse_data_uri(f"data:;base64,{text}") == PNG
    for wrong in (text, f"data:image/png,{text}", "data:image/png;base64,A", f"{text}\n", ""):
        assert parse_data_uri(wrong) is None


def test_a_long_data_uri_has_padding_only_at_its_end() -> None:
    data = bytes(range(256)) * 2000
    assert parse_data_uri(f"data:;base64,{base64.urlsafe_b64encode(data).decode()}") == data
    assert parse_data_uri(f"data:;base64,{'A' * ((1 << 18) - 1)}=AAAA") is None
