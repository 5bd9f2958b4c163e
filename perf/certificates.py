"""Measures how long a running server needs for a certificate from a test authority."""

from __future__ import annotations

import http.client
import ssl
import tempfile
import time
from pathlib import Path

from cryptography import x509

from perf.harness import Failed, say, spread
from perf.rows import Figure, Scale, row
from tests import pebble
from tests.harness import Server

GOAL_S = 5

VALID_S = 24
"""Validity of the certificates. The server renews each one after half of it."""

VISIT_S = 0.05
"""Pause between two visitors."""


def _visit(port: int, trust: ssl.SSLContext) -> x509.Certificate:
    """Send a request on a new connection, and return the certificate. Raises Failed."""
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=GOAL_S, context=trust)
    try:
        connection.request("GET", "/healthz")
        shown = connection.sock.getpeercert(binary_form=True)
        if connection.getresponse().status != 200:
            raise Failed("a visitor got an error")
    except OSError as error:
        raise Failed(f"a visitor was disturbed: {error}") from None
    finally:
        connection.close()
    return x509.load_der_x509_certificate(shown)


def _renewal_s(port: int, trust: ssl.SSLContext) -> float:
    """Return the seconds from the moment when a renewal is due until a visitor gets its result."""
    old = _visit(port, trust)
    while _visit(port, trust) == old:
        time.sleep(VISIT_S)
    return (
        time.time()
        - (old.not_valid_before_utc.timestamp() + old.not_valid_after_utc.timestamp()) / 2
    )


@row("certificate")
def certificate(scale: Scale) -> list[Figure]:
    """Let one server renew its certificate in each round, while visitors keep coming."""
    times: list[float] = []
    with (
        tempfile.TemporaryDirectory() as folder,
        pebble.running(Path(folder) / "pebble", valid_s=VALID_S) as authority,
    ):
        names = {"HEARTH_TLS_NAMES": "127.0.0.1", "HEARTH_TLS_ISSUER": "acme", **authority.env}
        server = Server(Path(folder) / "data", port=authority.https_port, **names).start()
        try:
            for _ in range(scale.rounds):
                times.append(_renewal_s(server.port, authority.trust()))
                say(f"  {times[-1]:.2f} s")
        finally:
            server.stop()
    return [Figure("certificate", spread(times, 1), f"< {GOAL_S}", max(times) < GOAL_S)]
