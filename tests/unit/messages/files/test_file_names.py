"""File names: the extension stays, and no name can mislead or harm its readers."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.messages.files.filenames import (
    MAX_DOWNLOAD_BYTES,
    MAX_URL_NAME_LENGTH,
    content_disposition,
    dated_name,
    display_filename,
    download_name,
    file_title,
    url_filename,
)

NAMES = {
    # name as sent: (name in the URL, displayed title)
    "a.png": ("a.png", None),
    "my photo.png": ("my_photo.png", "my photo.png"),
    "Grüße an dich.txt": ("Grue_an_dich.txt", "Grüße an dich.txt"),
    "報告書.pdf": ("unknown.pdf", "報告書.pdf"),
    "Отчёт за май.PDF": ("unknown.PDF", "Отчёт за май.PDF"),
    "报告_最终.docx": ("unknown.docx", "报告_最终.docx"),
    "تقرير.xlsx": ("unknown.xlsx", "تقرير.xlsx"),
    "รายงาน 2.tar.gz": ("2.tar.gz", "รายงาน 2.tar.gz"),
    "👩‍🚀.webp": ("unknown.webp", "👩‍🚀.webp"),
    "файл.док": ("unknown", "файл.док"),
    "bill.\uff50\uff44\uff46": ("bill.pdf", "bill.\uff50\uff44\uff46"),
    "a.e世xe": ("a.e_xe", "a.e世xe"),
    "世界": ("unknown", "世界"),
    ".gitignore": ("gitignore", ".gitignore"),
    "../../etc/passwd": ("passwd", None),
    "C:\\temp\\x.exe": ("x.exe", None),
    "x.exe. ": ("x.exe", "x.exe."),
    "..": ("unknown", ".."),
    "": ("unknown", None),
    'a"\r\nX: y': ("a_X_y", 'a"X: y'),
    "con.txt": ("con_.txt", "con.txt"),
    "COM1": ("COM1_", "COM1"),
    "console.txt": ("console.txt", None),
    "falcon.txt": ("falcon.txt", None),
    # Without the mark, everyone would see the hidden image.
    "SPOILER_報告書.png": ("SPOILER_unknown.png", "SPOILER_報告書.png"),
    "SPOILER_.png": ("SPOILER_unknown.png", "SPOILER_.png"),
    "SPOILER_a.png": ("SPOILER_a.png", None),
    # A right-to-left mark makes this name look like "invoiceexe.pdf".
    "invoice\u202efdp.exe": ("invoicefdp.exe", None),
    "x" * 300 + ".jpeg": ("x" * (MAX_URL_NAME_LENGTH - 5) + ".jpeg", "x" * 300 + ".jpeg"),
}


@pytest.mark.parametrize("name", NAMES)
def test_file_names_are_cleaned(name: str) -> None:
    filename = url_filename(name)
    assert (filename, file_title(name, filename)) == NAMES[name]


@given(st.text(max_size=1500), st.booleans())
def test_every_name_is_safe_in_urls(name: str, spoiler: bool) -> None:
    created = url_filename(name, spoiler=spoiler)
    assert re.fullmatch(rf"[A-Za-z0-9._-]{{1,{MAX_URL_NAME_LENGTH}}}", created)
    assert url_filename(created, spoiler=spoiler) == created
    assert created.startswith("SPOILER_") or not spoiler


@given(st.text(st.characters(exclude_categories=["C", "Z"], exclude_characters="./\\"), min_size=1))
def test_every_name_keeps_its_extension_and_title(stem: str) -> None:
    filename = url_filename(f"{stem}.pdf")
    assert filename.endswith(".pdf")
    title = file_title(f"{stem}.pdf", filename) or filename
    assert title == display_filename(f"{stem}.pdf")


@given(st.text(max_size=1500), st.text(max_size=1500) | st.none())
def test_every_download_has_a_valid_name(name: str, title: str | None) -> None:
    filename = url_filename(name)
    saved = download_name(filename, title)
    assert 0 < len(saved.encode()) <= MAX_DOWNLOAD_BYTES
    assert not re.search(r'[\0-\x1f<>:"/\\|?*]', saved)
    header = content_disposition("inline", filename, title)
    assert header.isascii()
    assert header.isprintable()


@pytest.mark.parametrize(
    ("filename", "title", "saved"),
    [
        ("unknown.pdf", "報告書.pdf", "報告書.pdf"),
        ("a.txt", None, "a.txt"),
        ("a.txt", "Shopping list", "Shopping list.txt"),
        ("pdf", "報告書.pdf", "報告書.pdf"),
        ("passwd", "../../etc/passwd", ".._.._etc_passwd"),
        ("gitignore", ".gitignore", ".gitignore"),
        ("unknown", "..", "unknown"),
        ("a.txt", "run me.exe", "run me.exe.txt"),
        ("a.mp3", "AC/DC: live?", "AC_DC_ live_.mp3"),
        ("con_.txt", "con.txt", "_con.txt"),
        ("a.txt", "世" * 400 + ".txt", "世" * 65 + ".txt"),
    ],
)
def test_downloads_have_the_title_and_the_real_extension(
    filename: str, title: str | None, saved: str
) -> None:
    assert download_name(filename, title) == saved


@pytest.mark.parametrize(
    ("subject", "stem", "plain"),
    [
        ("Töpfer & Co", "Töpfer & Co ", "Topfer_Co_"),
        ('../a"\r\nb\u202e\\c', "_a_b_c ", "a_b_c_"),
        ("陶" * 100, "陶" * 61 + " ", ""),
        ("..", "", ""),
    ],
)
def test_a_dated_name_keeps_its_date_and_is_text(subject: str, stem: str, plain: str) -> None:
    name = dated_name(subject, "2026-01-31", ".zip")
    assert download_name(url_filename(name), name) == f"{stem}2026-01-31.zip"
    assert url_filename(name) == f"{plain}2026-01-31.zip"
