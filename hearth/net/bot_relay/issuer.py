"""Creates the relay's certificate in a process that takes the CA's key with it when it exits.

That also keeps `cryptography` out of the relay's memory.
"""

import sys
import time
import warnings
from contextlib import suppress
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.serialization import NoEncryption, pkcs12

from hearth.net.bot_relay.hosts import PATH_PREFIXES, RELAY_HOST
from hearth.net.tls.local_ca import LocalCa, root_validity
from hearth.net.tls.validity import Validity
from hearth.net.tls.x509_util import certificate_hosts, certificate_pem
from hearth.util import signals
from hearth.util.atomic_write import write_atomically

_NAMES = [*PATH_PREFIXES, f"*.{RELAY_HOST}"]


def _ensure_identity(file: Path) -> x509.Certificate:
    with suppress(FileNotFoundError, ValueError):
        leaf, root = x509.load_pem_x509_certificates(file.read_bytes())
        if certificate_hosts(leaf) == _NAMES and not Validity.of(leaf).excludes(time.time()):
            return root
    # A stored key would not be safe: Java ignores name constraints on a trusted root.
    ca = LocalCa.generate(RELAY_HOST, private_only=False)
    certificate, key = ca.issue(_NAMES, root_validity())
    write_atomically(file, key + certificate + certificate_pem(ca.certificate), make_dir=True)
    return ca.certificate


def _write_truststore(file: Path, bundle: Path) -> None:
    # Some public roots have a serial number of zero, which the parser warns about.
    with warnings.catch_warnings(action="ignore"):
        roots = x509.load_pem_x509_certificates(bundle.read_bytes())
    entries = [pkcs12.PKCS12Certificate(root, b"%d" % i) for i, root in enumerate(roots)]
    write_atomically(
        file, pkcs12.serialize_java_truststore(entries, NoEncryption()), 0o644, make_dir=True
    )


def main(task: str, file: str, bundle: str = "") -> None:
    """Run a task for `certificates.py`."""
    signals.unblock()
    try:
        if task == "identity":
            sys.stdout.buffer.write(certificate_pem(_ensure_identity(Path(file))))
        else:
            _write_truststore(Path(file), Path(bundle))
    except (OSError, ValueError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main(*sys.argv[1:])
