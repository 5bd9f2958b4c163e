"""The relay's certificate, and the trust stores that make one program accept it."""

import ssl
import sys
from pathlib import Path

import certifi

from hearth.util import child_process
from hearth.util.atomic_write import write_atomically

IDENTITY_FILE, BUNDLE_FILE, JAVA_FILE = "relay.pem", "ca-bundle.pem", "truststore.p12"


def _run_issuer(*args: str | Path) -> str:
    # -P keeps the bot's own modules, in the working directory, from shadowing ours.
    command = sys.executable, "-P", "-m", "hearth.net.bot_relay.issuer", *args
    output, failure = child_process.run(command)
    if failure:
        raise OSError(failure)
    return output


def ensure_identity(file: Path) -> bytes:
    """Store the relay's key and certificate chain unless they exist. Return the CA in PEM."""
    return _run_issuer("identity", file).encode()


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
        base = ssl.get_default_verify_paths().cafile or certifi.where()
    write_atomically(file, extra + b"\n" + Path(base).read_bytes(), 0o644, make_dir=True)


def write_java_truststore(file: Path, bundle: Path) -> None:
    """Convert a CA bundle for Java."""
    _run_issuer("truststore", file, bundle)
