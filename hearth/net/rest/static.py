"""Serves the web client from hearth/web/dist."""

import gzip
import os
import re
from base64 import b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import copy
from functools import lru_cache
from hashlib import sha256
from html import escape
from pathlib import Path

from aiohttp import web

from hearth.core.i18n.plurals import LANGUAGES
from hearth.core.messages.gifs.direct import DirectGifsObject
from hearth.core.operator.identity import ServerIdentity
from hearth.net.gateway.resumed import WebClientObject
from hearth.net.rest.cached_documents import accepted_encodings
from hearth.net.rest.identity import brand_manifest, brand_page

DIST = Path(__file__).resolve().parent.parent.parent / "web" / "dist"
"""The client's build output directory."""

CLIENT_ROUTES = re.compile(
    r"^/(?:$|(?:channels|claim|console|guest|invite|move|reset|settings|friends|events|template|login/sso)(?:/|$)|(?:login(?:/code|/recover)?|register|forgot|voice-check)$"
    r"|oauth2/authorize/?$"
    r"|(?:setup|trust|welcome|discover|remote)$)"
)
"""Client-side routes. All of them serve the single-page app."""

SHARE_PATH = "/share"
"""The Web Share Target, which the client's service worker normally handles.

If the browser has lost the service worker, the request reaches the server, which then opens the
client.
"""

_CONTENT_TYPES = {
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".svg": "image/svg+xml",
    ".png": "image/png",
    ".txt": "text/plain; charset=utf-8",
    ".json": "application/json",
    ".webmanifest": "application/manifest+json",
    ".woff2": "font/woff2",
    ".wasm": "application/wasm",
    ".bin": "application/octet-stream",
}

CSP = "; ".join(
    (
        "default-src 'none'",
        # Allows the client's WebAssembly, but not `eval`.
        "script-src 'self' 'wasm-unsafe-eval'",
        "style-src 'self'",
        "img-src 'self' data: blob:",
        "media-src 'self' blob:",
        # The client loads these video players only after a click.
        "frame-src https://www.youtube-nocookie.com/embed/ https://player.vimeo.com/video/",
        "font-src 'self'",
        "connect-src 'self'",
        "manifest-src 'self'",
        "worker-src 'self'",
        "form-action 'none'",
        "base-uri 'none'",
        "frame-ancestors 'none'",
        "require-trusted-types-for 'script'",
        "trusted-types solid hearth-url hearth-highlight hearth-dave hearth-gate hearth-e2ee",
    )
)
"""Allow only the client's own origin and two video players, and block HTML injection."""

_SCRIPT = re.compile(rb"<script>(.*?)</script>", re.DOTALL)
_ASSET = re.compile(r'(?:src|href)="(/assets/[^"]+)"')

SERVICE_WORKER_PATH = "/sw.js"

SERVICE_WORKER_CSP = CSP.replace("connect-src 'self'", "connect-src 'self' http: https:")
"""The service worker fetches images for pages, and follows redirects to a bucket.

Browsers cache its policy until its code changes, so the policy cannot name the current bucket. The
page's own policy still decides which images it shows.
"""


def csp_for(page: bytes, bucket: str | None = None) -> str:
    """Return a page's Content Security Policy, which also allows its inline scripts.

    `bucket` is the origin of the S3 server that clients use for files, if any.
    """
    policy = CSP
    if bucket is not None:
        policy = re.sub(r"(img|media|connect)-src 'self'", lambda own: f"{own[0]} {bucket}", policy)
    hashes = [b64encode(sha256(script).digest()).decode() for script in _SCRIPT.findall(page)]
    return policy.replace(
        "script-src", " ".join(["script-src", *(f"'sha256-{digest}'" for digest in hashes)])
    )


_PAGE_HEADERS = {
    "Cache-Control": "no-cache",
    "Content-Security-Policy": CSP,
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Vary": "Accept-Encoding",
}

_NOT_BUILT_PAGE = b"""<!doctype html><html lang="en"><meta charset="utf-8"><title>Hearth</title>
<h1>Hearth is running</h1><p>Its web client was not built on this machine: <code>make setup</code> \
builds it, where Node can be had from PyPI. The API and its <a href="/api/docs">description</a> \
are here, and bots and other clients can connect.</p></html>
"""


class StaticFile:
    """One file in all available encodings, with its headers."""

    def __init__(self, path: Path, name: str, bucket: str | None = None) -> None:
        self.bodies: dict[str, bytes] = {}
        for encoding, suffix in (("br", ".br"), ("gzip", ".gz")):
            compressed = path.with_name(path.name + suffix)
            if compressed.exists():
                self.bodies[encoding] = compressed.read_bytes()
        # Every browser accepts gzip, so packages and memory do without an asset's plain copy.
        if "gzip" not in self.bodies or not name.startswith("/assets/"):
            self.bodies[""] = path.read_bytes()
        if path.suffix == ".html" and bucket is not None:
            self._add_meta("bucket", bucket)
        self.etag = self._make_etag()
        self.headers = {
            **_PAGE_HEADERS,
            "ETag": self.etag,
            "Content-Type": _CONTENT_TYPES[path.suffix],
        }
        if path.suffix == ".html":
            self.headers["Content-Security-Policy"] = csp_for(self.bodies[""], bucket)
        if name == SERVICE_WORKER_PATH:
            self.headers["Content-Security-Policy"] = SERVICE_WORKER_CSP
        if name.startswith("/assets/"):
            # The names of these files contain a hash of their content.
            self.headers["Cache-Control"] = "public, max-age=31536000, immutable"

    def _add_meta(self, name: str, origins: str) -> None:
        """Name allowed origins in the page, so that it can detect an outdated policy."""
        mark = f'<meta name="{name}" content="{escape(origins)}"></head>'.encode()
        page = self.bodies[""].replace(b"</head>", mark, 1)
        self.bodies = {"": page, "gzip": gzip.compress(page, mtime=0)}

    def _make_etag(self) -> str:
        body = self.bodies["" if "" in self.bodies else "gzip"]
        return f'W/"{sha256(body).hexdigest()[:16]}"'

    def edited(self, edit: Callable[[str], str]) -> "StaticFile":
        """Return a copy with other text, under the same policy."""
        file, body = copy(self), edit(self.bodies[""].decode()).encode()
        file.bodies = {"": body, "gzip": gzip.compress(body, mtime=0)}
        file.etag = file._make_etag()
        file.headers = {**self.headers, "ETag": file.etag}
        return file

    def allowing(self, gifs: DirectGifsObject) -> "StaticFile":
        """Return a copy of a page that may call a GIF provider's API and show its files."""
        page, media = copy(self), " ".join(gifs.media_origins)
        page._add_meta("gifs", f"{gifs.api_origin} {media}")
        page.etag = page._make_etag()
        policy = self.headers["Content-Security-Policy"]
        for kind, origins in {"connect": gifs.api_origin, "img": media, "media": media}.items():
            policy = policy.replace(f"{kind}-src 'self'", f"{kind}-src 'self' {origins}")
        page.headers = {**self.headers, "ETag": page.etag, "Content-Security-Policy": policy}
        return page

    def respond(self, headers: Mapping[str, str]) -> web.Response:
        """Return the smallest encoding that the client accepts, or 304 if the client has it."""
        client_etags = [tag.strip() for tag in headers.get("If-None-Match", "").split(",")]
        if (
            "*" in client_etags
            or self.etag in client_etags
            or self.etag.removeprefix("W/") in client_etags
        ):
            return web.Response(status=304, headers=self.headers)
        accepted = accepted_encodings(headers.get("Accept-Encoding", ""))
        for encoding in ("br", "gzip"):
            if encoding in self.bodies and encoding in accepted:
                coded = {**self.headers, "Content-Encoding": encoding}
                return web.Response(body=self.bodies[encoding], headers=coded)
        plain = self.bodies[""] if "" in self.bodies else gzip.decompress(self.bodies["gzip"])
        return web.Response(body=plain, headers=self.headers)


def _paths(dist: Path) -> dict[str, str]:
    """Return the built files by URL path. The result is empty without a build."""
    if not (dist / "index.html").exists():
        return {}
    root, suffixes = str(dist), tuple(_CONTENT_TYPES)
    paths = (
        f"{folder}/{name}".removesuffix(".gz")
        for folder, _, names in os.walk(root)
        for name in names
    )
    return {path.removeprefix(root): path for path in paths if path.endswith(suffixes)}


_BRANDED = {"/index.html": brand_page, "/manifest.webmanifest": brand_manifest}


@lru_cache(len(_BRANDED))
def _customize(
    file: StaticFile, name: str, gifs: DirectGifsObject | None, identity: ServerIdentity | None
) -> StaticFile:
    """Apply the operator's settings to the page or the manifest."""
    if gifs is not None and name == "/index.html":
        file = file.allowing(gifs)
    if identity is not None and identity != ServerIdentity():
        file = file.edited(lambda text: _BRANDED[name](text, identity))
    return file


_assets: dict[str, StaticFile] = {}


def preload_assets() -> None:
    """Preload files that don't depend on settings, so forked workers share them."""
    translations = tuple(f"/assets/{language}-" for language in LANGUAGES)
    for name, path in _paths(DIST).items():
        if name.startswith("/assets/") and not name.startswith(translations):
            _assets[path] = StaticFile(Path(path), name)


class StaticRoutes:
    """The web client's files, read once. Without a build, it serves build instructions.

    An asset is read at its first request, because most are languages that nobody asks for.
    """

    def __init__(self, dist: Path | None = DIST, bucket: str | None = None) -> None:
        paths = {} if dist is None else _paths(dist)
        self._files: dict[str, StaticFile] = {}
        self._unread: dict[str, str] = {}
        for name, path in paths.items():
            if not name.startswith("/assets/"):
                self._files[name] = StaticFile(Path(path), name, bucket)
            elif path in _assets:
                self._files[name] = _assets[path]
            else:
                self._unread[name] = path
        page = self._files.get("/index.html")
        assets = [] if page is None else _ASSET.findall(page.bodies[""].decode())
        self.client = WebClientObject(sorted({*assets}), bucket)

    def respond(
        self,
        path: str,
        headers: Mapping[str, str],
        gifs: DirectGifsObject | None = None,
        identity: ServerIdentity | None = None,
        edit: Callable[[str], str] | None = None,
    ) -> web.Response | None:
        """Return the file at a path, or None if the client has none there."""
        name = "/index.html" if CLIENT_ROUTES.match(path) else path
        if name in self._unread:
            with suppress(FileNotFoundError):  # A newer build has replaced the asset.
                self._files[name] = StaticFile(Path(self._unread[name]), name)
                del self._unread[name]
        file = self._files.get(name)
        if file is not None:
            if name in _BRANDED:
                file = _customize(file, name, gifs, identity)
            response = (file if edit is None else file.edited(edit)).respond(headers)
            if path.startswith("/invite/") or (path.startswith("/channels/") and edit is None):
                response.headers["X-Robots-Tag"] = "noindex"
            if path.startswith("/oauth2/"):
                # A dashboard that opens this page in a popup must still reach that window later.
                response.headers["Cross-Origin-Opener-Policy"] = "unsafe-none"
            return response
        if name == "/index.html":
            kind = {"Content-Type": _CONTENT_TYPES[".html"], "Cache-Control": "no-cache"}
            return web.Response(body=_NOT_BUILT_PAGE, headers={**_PAGE_HEADERS, **kind})
        return None
