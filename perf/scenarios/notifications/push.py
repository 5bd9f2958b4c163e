"""Measures requests to push services, against a plain loop over pywebpush."""

from __future__ import annotations

import os
import subprocess

from perf.support import harness
from perf.support.harness import (
    SERVER_CORE,
    PinnedProcess,
    format_spread,
    free_port,
    module_command,
    progress,
)
from perf.support.registry import Result, Scale, ratios, scenario


@scenario("push", "push.rate")
def push(scale: Scale) -> list[Result]:
    """Send to a push service with TLS, because all real ones have it."""
    harness.BUILD.mkdir(exist_ok=True)
    certificate, key = harness.BUILD / "push.pem", harness.BUILD / "push.key"
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    command += ["-nodes", "-keyout", str(key), "-out", str(certificate), "-days", "2"]
    command += ["-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1"]
    subprocess.run(command, check=True, capture_output=True)
    trust = {"SSL_CERT_FILE": str(certificate), "REQUESTS_CA_BUNDLE": str(certificate)}
    environment = {**os.environ, **trust}
    port = free_port()
    service = module_command("perf.support.push_receiver", certificate, key)
    out: dict[str, list[float]] = {"hearth": [], "plain": []}
    counts = {"hearth": scale.of(10_000, 500), "plain": scale.of(1_000, 50)}
    with PinnedProcess([*service, str(port)], harness.LOAD_CORE) as receiver:
        receiver.line(20)
        for i, order in enumerate(harness.rotate_order(scale.rounds, [*out])):
            for name in order:
                sender = module_command("perf.support.push_sender", name)
                sender += [f"https://127.0.0.1:{port}", str(counts[name])]
                with PinnedProcess(sender, SERVER_CORE, env=environment) as running:
                    out[name].append(float(running.line(300)))
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f} µs" for k, v in out.items())
            )
    faster = ratios(out["plain"], out["hearth"])
    rates = [1e6 / item for item in out["hearth"]]
    return [
        Result("push", format_spread(faster), "", None, dict(out)),
        Result("push.rate", format_spread(rates, 0), "", None),
    ]
