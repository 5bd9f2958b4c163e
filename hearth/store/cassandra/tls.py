"""Turns the TLS options of a Cassandra URL into those of the driver."""

import ssl
from ipaddress import ip_address
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.url import KeyspaceLocation

_VERIFY_CHAIN, _VERIFY_ADDRESS, _VERIFY_NAME = 1, 2, 4
"""The bits of `CassSslVerifyFlags`. The last two alone would accept any issuer."""


def load_tls_options(location: KeyspaceLocation) -> dict[str, Any]:
    """Read the certificates, and return arguments for the driver. Raises `StorageOpenError`."""
    if location.sslrootcert is None:
        return {}
    flags = _VERIFY_CHAIN
    if location.sslmode != "verify-ca":
        flags |= _VERIFY_ADDRESS if all(map(_is_address, location.hosts)) else _VERIFY_NAME
    options: dict[str, Any] = {
        "ssl_enabled": True,
        "ssl_verify_flags": SimpleNamespace(value=flags),  # The driver's enum can't combine them.
        "hostname_resolution": bool(flags & _VERIFY_NAME),
    }
    # Python explains a bad file better than the driver, which also accepts a key that doesn't fit.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    names = "sslrootcert"
    try:
        context.load_verify_locations(location.sslrootcert)
        options["ssl_trusted_cert"] = _read_pem(location.sslrootcert)
        if location.sslcert is not None:
            names = "sslcert and sslkey"
            context.load_cert_chain(location.sslcert, location.sslkey, password="")
            options["ssl_cert"] = _read_pem(location.sslcert)
            options["ssl_private_key"] = _read_pem(location.sslkey or location.sslcert)
    except (OSError, ValueError) as error:
        raise StorageOpenError(
            f"Hearth cannot load {names} in storage.messages: {error}. Use PEM files without a"
            " password that Hearth's user can read."
        ) from error
    return options


def _read_pem(path: str) -> str:
    return Path(path).read_text("ascii", errors="ignore")


def _is_address(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True
