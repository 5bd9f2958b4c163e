"""Certificates for a server on loopback, from an authority in `ca.pem`."""

import ssl
from pathlib import Path

from hearth.net.tls.local_ca import LocalCa


def issue_certificate(directory: Path) -> tuple[dict[str, str], ssl.SSLContext]:
    """Return a server's TLS settings, and a client context that trusts it."""
    ca, certificate, key = (directory / f"{name}.pem" for name in ("ca", "certificate", "key"))
    pems = LocalCa.create(ca, "127.0.0.1").issue(["127.0.0.1"])
    for path, pem in zip((certificate, key), pems, strict=True):
        path.write_bytes(pem)
        path.chmod(0o600)
    settings = {"HEARTH_TLS_CERTIFICATE": str(certificate), "HEARTH_TLS_KEY": str(key)}
    return settings, ssl.create_default_context(cafile=ca)
