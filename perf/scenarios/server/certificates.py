"""Measures how long a running server takes to get a certificate from a test CA."""

from __future__ import annotations

import http.client
import ssl
import tempfile
import time
from pathlib import Path

from cryptography import x509

from perf.support.harness import BenchmarkError, format_spread, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.harness import Server
from tests.support.services import pebble

GOAL_S = 5

CERTIFICATE_TTL_S = 24
"""The server renews each certificate halfway through this period."""

REQUEST_INTERVAL_S = 0.05
"""Pause between two visitors."""


def _fetch_certificate(port: int, trust: ssl.SSLContext) -> x509.Certificate:
    """Send a request on a new connection, and return the certificate. Raises BenchmarkError."""
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=GOAL_S, context=trust)
    try:
        connection.request("GET", "/healthz")
        shown = connection.sock.getpeercert(binary_form=True)
        if connection.getresponse().status != 200:
            raise BenchmarkError("a visitor got an error")
    except OSError as error:
        raise BenchmarkError(f"a visitor was disturbed: {error}") from None
    finally:
        connection.close()
    return x509.load_der_x509_certificate(shown)


def _renewal_s(port: int, trust: ssl.SSLContext) -> float:
    """Return the seconds from the moment when a renewal is due until a visitor gets its result."""
    old = _fetch_certificate(port, trust)
    while _fetch_certificate(port, trust) == old:
        time.sleep(REQUEST_INTERVAL_S)
    return (
        time.time()
        - (old.not_valid_before_utc.timestamp() + old.not_valid_after_utc.timestamp()) / 2
    )


@scenario("certificate")
def certificate(scale: Scale) -> list[Result]:
    """Let one server renew its certificate in each round, while visitors keep coming."""
    times: list[float] = []
    with (
        tempfile.TemporaryDirectory() as folder,
        pebble.run_pebble(Path(folder) / "pebble", valid_s=CERTIFICATE_TTL_S) as authority,
    ):
        names = {"HEARTH_TLS_NAMES": "127.0.0.1", "HEARTH_TLS_ISSUER": "acme", **authority.env}
        server = Server(Path(folder) / "data", port=authority.https_port, **names).start()
        try:
            for _ in range(scale.rounds):
                times.append(_renewal_s(server.port, authority.trust()))
                progress(f"  {times[-1]:.2f} s")
        finally:
            server.stop()
    return [Result("certificate", format_spread(times, 1), f"< {GOAL_S}", max(times) < GOAL_S)]
