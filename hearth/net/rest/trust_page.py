"""Files for the help page that explains how to trust the server's private CA."""

import ssl
from hashlib import sha256
from pathlib import Path
from uuid import UUID

from aiohttp import web

CA_FILE = "tls/authority.pem"
"""The private CA's certificate, relative to the data directory."""

TRUST_PATH = "/trust"
"""The help page's route in the web client."""

_HEADERS = {"Cache-Control": "no-cache", "X-Content-Type-Options": "nosniff"}


class TrustPage:
    """The private CA in `file`, if there is one. `url` is the help page over plain HTTP."""

    def __init__(self, file: Path | None = None, url: str = "", origin: str = "") -> None:
        self._file, self._origin = file, origin
        self.url = url

    @property
    def is_enabled(self) -> bool:
        """Whether devices need to install the CA certificate."""
        return self._file is not None

    def respond(self, path: str) -> web.Response | None:
        """Return the file at a path, or None if there is none."""
        if path == f"{TRUST_PATH}/facts":
            return web.json_response(self._info(), headers=_HEADERS)
        if path == f"{TRUST_PATH}/hearth.crt":
            body, kind = self._certificate(), "application/x-x509-ca-cert"
        elif path == f"{TRUST_PATH}/hearth.mobileconfig":
            body, kind = _apple_profile(self._certificate()), "application/x-apple-aspen-config"
        else:
            return None
        return web.Response(body=body, content_type=kind, headers=_HEADERS) if body else None

    def _info(self) -> dict[str, str] | None:
        certificate = self._certificate()
        if not certificate:
            return None
        fingerprint = sha256(certificate).digest().hex(":").upper()
        return {"url": self.url, "origin": self._origin, "fingerprint": fingerprint}

    def _certificate(self) -> bytes:
        """Return the certificate as DER, or empty bytes."""
        try:
            return b"" if self._file is None else ssl.PEM_cert_to_DER_cert(self._file.read_text())
        except (OSError, ValueError):
            return b""


def _apple_profile(certificate: bytes) -> bytes:
    """Return an Apple configuration profile for the certificate, if there is one."""
    import plistlib

    digest = sha256(certificate).digest()

    def payload(kind: str, number: bytes, content: object) -> dict[str, object]:
        name = str(UUID(bytes=number, version=4))
        return {
            "PayloadType": kind,
            "PayloadVersion": 1,
            "PayloadIdentifier": f"hearth.{name}",
            "PayloadUUID": name,
            "PayloadDisplayName": "Hearth",
            "PayloadContent": content,
        }

    root = payload("com.apple.security.root", digest[:16], certificate)
    return certificate and plistlib.dumps(payload("Configuration", digest[16:], [root]))
