"""Puts the server's name and icon into the client's page, manifest and icon files."""

import asyncio
import logging
import re
from html import escape

from aiohttp import web
from msgspec import json

from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.operator.identity import ServerIdentity
from hearth.core.ports.errors import StorageError
from hearth.net.rest.files import CACHE_FOREVER
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

ICONS: dict[str, tuple[int, float | None]] = {
    "/favicon.ico": (64, None),
    "/icon-192.png": (192, None),
    "/icon-512.png": (512, None),
    "/icon-touch-180.png": (180, 0.0),  # iOS would paint transparent pixels black.
    "/icon-maskable-512.png": (512, 0.1),  # Android crops the edges.
}
"""Each icon's size in pixels and, if it is opaque, its margin."""

RETRY_DELAY_S = 60.0
"""How long the default icons stand in for an image that could not be drawn."""


def set_title(page: str, title: str, tags: str = "") -> str:
    """Replace a page's title, and add HTML `tags` after it."""
    html = f"<title>{escape(title)}</title>{tags}"
    return re.sub(r"<title>[^<]*</title>", lambda _: html, page, count=1)


def brand_page(page: str, identity: ServerIdentity) -> str:
    """Embed the identity, so that the first paint has it without a request."""
    if identity.icon:
        favicon, touch = identity.icon_url("/favicon.ico"), "/icon-touch-180.png"
        page = page.replace('"/flame.svg" type="image/svg+xml"', f'"{favicon}" type="image/png"')
        page = page.replace(touch, identity.icon_url(touch))
    name = escape(identity.name)
    tags = (
        f'<meta name="apple-mobile-web-app-title" content="{name}">'
        f'<meta name="identity" content="{escape(json.encode(identity).decode())}">'
    )
    return set_title(page.replace("<noscript>Hearth", f"<noscript>{name}"), identity.name, tags)


def brand_manifest(text: str, identity: ServerIdentity) -> str:
    """Give the installed app the server's name and icon."""
    manifest = json.decode(text) | {"name": identity.name, "short_name": identity.name}
    if identity.icon:
        icons = (icon for icon in manifest["icons"] if icon["src"] in ICONS)
        manifest["icons"] = [icon | {"src": identity.icon_url(icon["src"])} for icon in icons]
    return json.encode(manifest).decode()


class IconRoutes:
    """Serves the operator's icon. Each size is drawn at its first request."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._drawn: dict[str, tuple[str, bytes]] = {}
        """The version and PNG of each path."""
        self._lock = asyncio.Lock()
        self._retry_at = 0.0

    async def respond(self, request: web.BaseRequest) -> web.Response | None:
        """Return the requested icon, or None if the client's own file applies."""
        runtime, path = self._runtime, request.path
        image, version = runtime.settings.icon, runtime.settings.identity.icon
        if path not in ICONS or not image or not version:
            return None
        async with self._lock:
            if path not in self._drawn or self._drawn[path][0] != version:
                if runtime.clock.now() < self._retry_at:
                    return None
                try:
                    self._drawn[path] = (
                        version,
                        await runtime.images.render_icon(image, *ICONS[path]),
                    )
                except (InvalidImageError, StorageError) as error:
                    logger.warning("server icon not drawn reason=%s", error)
                    self._retry_at = runtime.clock.now() + RETRY_DELAY_S
                    return None
        headers = {
            "Cache-Control": CACHE_FOREVER if request.query.get("v") == version else "no-cache",
            "ETag": f'"{version}"',
            "X-Content-Type-Options": "nosniff",
        }
        if version in request.headers.get("If-None-Match", ""):
            return web.Response(status=304, headers=headers)
        return web.Response(body=self._drawn[path][1], content_type="image/png", headers=headers)
