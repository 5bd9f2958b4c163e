"""The relay's certificate, and the trust stores that make one program accept it."""

import ssl
import warnings
from contextlib import suppress
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.serialization import NoEncryption, pkcs12

from hearth.net.bot_relay.hosts import PATH_PREFIXES, RELAY_HOST
from hearth.net.tls.local_ca import CA_VALIDITY_DAYS, LocalCa
from hearth.net.tls.x509_util import certificate_hosts, certificate_pem
from hearth.util.atomic_write import write_atomically

IDENTITY_FILE, BUNDLE_FILE, JAVA_FILE = "relay.pem", "ca-bundle.pem", "truststore.p12"

_NAMES = [*PATH_PREFIXES, f"*.{RELAY_HOST}"]


def ensure_identity(file: Path) -> bytes:
    """Store the relay's key and certificate chain unless they exist. Return the CA in PEM.

    The CA signs once, and its key is discarded: Java ignores name constraints on a trusted root.
    """
    with suppress(FileNotFoundError, ValueError):
        leaf, root = x509.load_pem_x509_certificates(file.read_bytes())
        if certificate_hosts(leaf) == _NAMES:
            return certificate_pem(root)
    ca = LocalCa.generate(RELAY_HOST, private_only=False)
    certificate, key = ca.issue(_NAMES, CA_VALIDITY_DAYS)
    write_atomically(file, key + certificate + certificate_pem(ca.certificate))
    return certificate_pem(ca.certificate)


def load_identity(file: Path, required_name: str = "") -> ssl.SSLContext:
    """Return the relay's TLS context. Clients must send `required_name` by SNI, if it is set."""

    def check_name(_socket: object, name: str | None, _context: object) -> int | None:
        return None if name == required_name else ssl.ALERT_DESCRIPTION_ACCESS_DENIED

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    context.set_alpn_protocols(["http/1.1"])
    if required_name:
        context.sni_callback = check_name
    return context


def write_bundle(file: Path, extra: bytes, base: str | None = None) -> None:
    """Write a CA bundle with `extra` and the file `base`, which defaults to the system's."""
    if not (base and Path(base).is_file()):
        base = ssl.get_default_verify_paths().cafile
    write_atomically(file, extra + b"\n" + (Path(base).read_bytes() if base else b""), 0o644)


def write_java_truststore(file: Path, bundle: Path) -> None:
    """Convert a CA bundle for Java."""
    # Some public roots have a serial number of zero, which the parser warns about.
    with warnings.catch_warnings(action="ignore"):
        roots = x509.load_pem_x509_certificates(bundle.read_bytes())
    entries = [pkcs12.PKCS12Certificate(root, b"%d" % i) for i, root in enumerate(roots)]
    write_atomically(file, pkcs12.serialize_java_truststore(entries, NoEncryption()), 0o644)
