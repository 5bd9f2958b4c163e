"""QR codes of this server's own links: an invite, and the help page for devices."""

import io
import re

from aiohttp import web

from hearth.net.rest.trust_page import TrustPage

PREFIX = "/qr/"

_INVITE = re.compile(r"/qr/invite/([A-Za-z0-9_-]{1,64})\.svg")

_HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'",
    "X-Content-Type-Options": "nosniff",
}


def respond(path: str, origin: str, trust: TrustPage) -> web.Response | None:
    """Return the image at a path, or None. It does not tell whether an invite exists."""
    if invite := _INVITE.fullmatch(path):
        # At home, a new device must first learn to trust the server.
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
    # Everyone can ask, and the search for the best mask would take most of the time.
    segno.make_qr(link, error="m", mask=2).save(image, kind="svg", omitsize=True, light="#fff")
    return web.Response(body=image.getvalue(), content_type="image/svg+xml", headers=_HEADERS)
