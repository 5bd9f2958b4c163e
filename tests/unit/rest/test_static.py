"""Files of the web client: one page for all views, compressed as the browser accepts."""

import gzip
from pathlib import Path

import pytest

from hearth.core.messages.gifs.direct import PROVIDER_SITES
from hearth.net.rest.static import CSP, StaticRoutes, csp_for


@pytest.fixture
def static(tmp_path: Path) -> StaticRoutes:
    """Create a build with three files."""
    (tmp_path / "assets").mkdir()
    for name, body in {
        "index.html": b"<html>",
        "index.html.br": b"br of it",
        "index.html.gz": b"gz of it",
        "assets/main-1a2b.js": b"let a",
        ".stamp": b"",
    }.items():
        (tmp_path / name).write_bytes(body)
    return StaticRoutes(tmp_path)


@pytest.mark.parametrize(
    "path",
    ["/", "/login", "/register", "/channels/@me", "/channels/1/2/3", "/claim/x", "/invite/x",
     "/reset/x", "/login/sso/club", "/settings", "/settings/account"],
)  # fmt: skip
def test_all_views_get_the_same_page(static: StaticRoutes, path: str) -> None:
    response = static.respond(path, {})
    assert response is not None
    assert response.body == b"<html>"
    assert response.headers["Content-Security-Policy"] == CSP
    assert response.headers["Cache-Control"] == "no-cache"
    assert response.headers["Content-Type"] == "text/html; charset=utf-8"


def test_the_policy_allows_the_scripts_of_the_page(tmp_path: Path) -> None:
    """The hash is the one of CSP Level 3: SHA-256 of the text between the tags, as Base64."""
    page = b"<script>alert('Hello, world.');</script><script src='/assets/a.js'></script>"
    (tmp_path / "index.html").write_bytes(page)
    response = StaticRoutes(tmp_path).respond("/", {})
    assert response is not None
    allowed = "'sha256-qznLcsROx4GACP2dm0UCKCzCG+HiZ1guq6ZZDob/Tng='"
    assert f"script-src {allowed} 'self'" in response.headers["Content-Security-Policy"]
    assert csp_for(b"<html>") == CSP
    assert "unsafe-inline" not in csp_for(page)


@pytest.mark.parametrize(
    "path",
    ["/nothing", "/loginx", "/channelsx", "/assets/", "/assets/none.js", "/.stamp",
     "/index.html.br", "/assets/../index.html", "/../static.py", "//", "/api"],
)  # fmt: skip
def test_other_paths_are_not_found(static: StaticRoutes, path: str) -> None:
    assert static.respond(path, {}) is None


@pytest.mark.parametrize(
    ("taken", "coding", "body"),
    [
        ("gzip, deflate, br", "br", b"br of it"),
        ("gzip", "gzip", b"gz of it"),
        ("br;q=0, gzip", "gzip", b"gz of it"),
        ("br; q=0.0, gzip;q=0", None, b"<html>"),
        ("identity", None, b"<html>"),
        ("", None, b"<html>"),
    ],
)
def test_the_smallest_accepted_encoding_is_sent(
    static: StaticRoutes, taken: str, coding: str | None, body: bytes
) -> None:
    response = static.respond("/", {"Accept-Encoding": taken})
    assert response is not None
    assert response.headers.get("Content-Encoding") == coding
    assert response.body == body
    assert response.headers["Vary"] == "Accept-Encoding"


def test_files_with_a_hash_are_cached_forever(static: StaticRoutes) -> None:
    response = static.respond("/assets/main-1a2b.js", {"Accept-Encoding": "br"})
    assert response is not None
    assert "immutable" in response.headers["Cache-Control"]
    assert response.headers["Content-Type"].startswith("text/javascript")
    assert response.headers["X-Content-Type-Options"] == "nosniff"
    again = static.respond("/assets/main-1a2b.js", {"If-None-Match": response.headers["ETag"]})
    assert again is not None
    assert again.status == 304


def test_a_missing_build_is_explained_on_the_page(tmp_path: Path) -> None:
    static = StaticRoutes(tmp_path / "none")
    response = static.respond("/", {})
    assert response is not None
    assert b"make setup" in response.body  # type: ignore[operator]
    assert static.respond("/assets/main-1a2b.js", {}) is None


def test_a_client_without_gzip_gets_a_plain_asset(tmp_path: Path) -> None:
    (tmp_path / "assets").mkdir()
    (tmp_path / "index.html").touch()
    (tmp_path / "assets/a.js.gz").write_bytes(gzip.compress(b"let a"))
    response = StaticRoutes(tmp_path).respond("/assets/a.js", {})
    assert response is not None
    assert (response.body, response.headers.get("Content-Encoding")) == (b"let a", None)


def test_an_asset_is_read_at_its_first_request(static: StaticRoutes, tmp_path: Path) -> None:
    asset = tmp_path / "assets/main-1a2b.js"
    asset.unlink()
    assert static.respond("/assets/main-1a2b.js", {}) is None
    asset.write_bytes(b"let b")
    for _ in range(2):
        response = static.respond("/assets/main-1a2b.js", {})
        assert response is not None
        assert response.body == b"let b"
        asset.unlink(missing_ok=True)


def test_the_policy_allows_only_the_current_gif_provider(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("<head></head>")
    static = StaticRoutes(tmp_path)
    sites = PROVIDER_SITES["giphy"], PROVIDER_SITES["klipy"], None
    giphy, klipy, plain = (static.respond("/", {}, site).headers for site in sites)
    media = "https://static.klipy.com https://static1.klipy.com https://static2.klipy.com"
    assert {*klipy["Content-Security-Policy"].split("; ")} - {*CSP.split("; ")} == {
        "connect-src 'self' https://api.klipy.com",
        f"img-src 'self' {media} data: blob:",
        f"media-src 'self' {media} blob:",
    }
    assert plain["Content-Security-Policy"] == CSP
    assert len({giphy["ETag"], klipy["ETag"], plain["ETag"]}) == 3
