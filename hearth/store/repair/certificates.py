"""Checks the certificates and keys in `tls/`, as far as their formats can show damage."""

import tomllib
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from hearth.store.filesystem import read_or_empty
from hearth.util.certificates import PARSE_ERRORS, is_intact_pair

SETUP_CHOICE = "tls/setup.toml"

FILE_SETS: dict[tuple[str, ...], str] = {
    ("tls/authority.pem", "tls/authority.key"): (
        "The next start creates a new certificate authority, which each device must trust again."
    ),
    ("tls/ca.pem", "tls/ca.key"): "Create a new one with `hearth admin cert`.",
    ("tls/certificate.pem", "tls/key.pem"): "Create a new one with `hearth admin cert`.",
    (SETUP_CHOICE,): (
        "It had the choices of the setup page. Until you configure HTTPS again, only this machine"
        " can reach the server."
    ),
}
"""Files that only work together, and what their loss means. The server recreates all others."""

_OPTIONAL = "tls/ca.key"
"""Operators may keep this key elsewhere."""


def find_damaged_sets(folder: Path) -> list[tuple[str, ...]]:
    """Return the `FILE_SETS` that a data directory or a backup has, but not intact."""
    return [
        names
        for names in FILE_SETS
        if any((folder / name).exists() for name in names) and not is_intact_set(folder, names)
    ]


def is_intact_set(folder: Path, names: tuple[str, ...]) -> bool:
    """Return whether the files of a set are all there, well-formed, and match each other."""
    contents = [read_or_empty(folder / name) for name in names]
    try:
        if names == (SETUP_CHOICE,):
            return bool(tomllib.loads(contents[0].decode()))
        certificate = x509.load_pem_x509_certificate(contents[0])
        if names[1] == _OPTIONAL and not (folder / _OPTIONAL).exists():
            return is_intact_pair(certificate, certificate.public_key())
        return is_intact_pair(certificate, load_pem_private_key(contents[1], None).public_key())
    except TypeError:  # The key has a password.
        return True
    except PARSE_ERRORS:
        return False
