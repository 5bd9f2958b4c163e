"""QR codes for this server's own links: invites and the trust page."""

import io
import re
from urllib.parse import urlsplit

from aiohttp import web

from hearth.net.rest.trust_page import TrustPage
from hearth.util.hosts import loopback_address

PREFIX = "/qr/"

_INVITE = re.compile(r"/qr/invite/([A-Za-z0-9_-]{1,64})\.svg")

_HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'",
    "X-Content-Type-Options": "nosniff",
}


def link_origin(public_url: str | None, used: str) -> str:
    """Return the origin of links for other people. The client's `publicOrigin` must agree."""
    if public_url is None or (_is_loopback(public_url) and not _is_loopback(used)):
        return used
    return public_url


def _is_loopback(origin: str) -> bool:
    try:
        return loopback_address(urlsplit(origin).hostname or "") is not None
    except ValueError:  # The Host header has brackets around something that is no address.
        return False


def respond(path: str, origin: str, trust: TrustPage) -> web.Response | None:
    """Return the QR code for a path, or None. It does not reveal whether an invite exists."""
    if invite := _INVITE.fullmatch(path):
        # With a local CA, a new device must install its certificate first.
        link = (
            f"{trust.url}#invite={invite[1]}"
            if trust.is_enabled
            else f"{origin}/invite/{invite[1]}"
        )
    elif path == f"{PREFIX}trust.svg" and trust.is_enabled:
        link = trust.url
    else:
        return None
    import segno

    image = io.BytesIO()
    # This route is public, and searching for the best mask would dominate its cost.
    segno.make_qr(link, error="m", mask=2).save(image, kind="svg", omitsize=True, light="#fff")
    return web.Response(body=image.getvalue(), content_type="image/svg+xml", headers=_HEADERS)
