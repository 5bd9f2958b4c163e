"""Presigned S3 URLs, and the policy that lets the web client use them."""

import gzip
from calendar import timegm
from pathlib import Path

import pytest

from hearth.core.messages.files.s3_signing import S3Signer, url_origin
from hearth.net.rest.static import CSP, StaticRoutes


def test_the_example_of_amazons_reference_has_its_signature() -> None:
    key = "AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
    signer = S3Signer("https://examplebucket.s3.amazonaws.com", "us-east-1", *key)
    url = signer.presign("GET", "/test.txt", timegm((2013, 5, 24, 0, 0, 0)), 86_400)
    assert url.endswith("=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404")


@pytest.mark.parametrize(
    ("url", "origin"),
    [
        ("https://S3.Example.org:443", "https://s3.example.org"),
        ("https://s3.example.org:80", "https://s3.example.org:80"),
        ("http://127.0.0.1:8080/a?b", "http://127.0.0.1:8080"),
    ],
)
def test_an_origin_has_the_host_that_browsers_send(url: str, origin: str) -> None:
    assert url_origin(url) == origin


def test_a_page_may_load_files_from_its_bucket_but_no_code(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("<head></head>")
    (tmp_path / "index.html.br").write_text("the page without its bucket")
    plain, bucket = StaticRoutes(tmp_path).respond("/", {}), "https://s3.example.org"
    page = StaticRoutes(tmp_path, bucket).respond("/", {"Accept-Encoding": "br, gzip"})
    assert plain is not None
    assert page is not None
    assert plain.headers["Content-Security-Policy"] == CSP
    rules = page.headers["Content-Security-Policy"].split("; ")
    allowed = [rule.split()[0] for rule in rules if bucket in rule]
    assert allowed == ["img-src", "media-src", "connect-src"]
    assert page.headers["ETag"] != plain.headers["ETag"]
    assert isinstance(page.body, bytes)
    assert bucket.encode() in gzip.decompress(page.body)
