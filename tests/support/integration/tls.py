"""Certificates and TLS connections."""

import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes

from hearth.net.tls import x509_util
from tests.support.harness import Gateway
from tests.support.services.proxies import Proxy

NAME = "chat.example.org"


def careless() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def ending_in(days: float, issuer: str = "", key: Any = None) -> bytes:
    """Return the file of a 90-day certificate, as the server would have stored it long ago."""
    key, end = key or x509_util.generate_key(), datetime.now(UTC) + timedelta(days=days)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, NAME)])
    created = x509.CertificateBuilder(name, name, key.public_key(), 7, end - timedelta(90), end)
    signed = created.add_extension(x509_util.alternative_names([NAME]), False).sign(
        key, hashes.SHA256()
    )
    return (
        f"Issued by {issuer}\n".encode()
        + x509_util.certificate_pem(signed)
        + x509_util.key_pem(key)
    )


def store(data: Path, content: bytes) -> None:
    (data / "tls").mkdir(parents=True, exist_ok=True)
    (data / "tls" / "server.pem").write_bytes(content)


async def connect(proxy: Proxy, op: int, wish: dict[str, Any], url: str) -> Gateway:
    """Open a gateway connection, and send one payload."""
    http = proxy.http()
    gateway = Gateway(http, await http.ws_connect(f"{url}?v=10&encoding=json", max_msg_size=0))
    await gateway.send(op, wish)
    return gateway
