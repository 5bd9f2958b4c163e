"""Measures what the built-in TLS costs, compared with plain TCP."""

import shutil
import socket
import ssl
from contextlib import ExitStack

from perf.scenarios.messages.delivery import calibrate_frame, measure_fan_out
from perf.support import harness, servers
from perf.support.harness import BenchmarkError, Server, format_spread, median
from perf.support.registry import Result, Scale, ratios, scenario, seed_guild, server_with_load
from tests.support.integration.tls import careless

WARMUP_SESSIONS = 20


def _open_keepalives(stack: ExitStack, server: Server, count: int, *, resume: bool) -> float:
    """Open connections that idle after one API call. Return the server's CPU for each, in ms."""
    context, before = careless(), server.cpu_ns()
    session: ssl.SSLSession | None = None
    for _ in range(count):
        plain = socket.create_connection((server.host, server.port), 30)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock = stack.enter_context(context.wrap_socket(plain, session=session))
        sock.sendall(b"GET /api/v10/gateway HTTP/1.1\r\nHost: localhost\r\n\r\n")
        if b" 200 " not in sock.recv(4096) or sock.session_reused != (session is not None):
            raise BenchmarkError("a request failed, or its TLS session wasn't resumed")
        session = sock.session if resume else None
    return (server.cpu_ns() - before) / count / 1e6


@scenario("tls", "tls.memory", "tls.keepalive")
def tls(scale: Scale) -> list[Result]:
    n = scale.of(1000, 200)
    seeded = seed_guild(n)
    copy = shutil.copytree(seeded.data, seeded.data.with_name("plain"))
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, copy)
        _, plain = stack.enter_context(server_with_load(servers.hearth, copy))
        server, secure = stack.enter_context(server_with_load(servers.hearth_with_tls, seeded.data))
        plain.open(n, seeded.tokens)
        size = calibrate_frame(plain, seeded.posts, n, harness.BUILD / "frame")
        secure.open(WARMUP_SESSIONS, seeded.tokens)
        secure.run(requests=seeded.posts, count=5, expect=WARMUP_SESSIONS, size=size)
        before = server.rss_bytes()
        secure.open(n - WARMUP_SESSIONS, seeded.tokens, offset=WARMUP_SESSIONS)
        secure.run(requests=seeded.posts, count=5, expect=n, size=size)
        session_kib = (server.rss_bytes() - before) / (n - WARMUP_SESSIONS) / 1024

        loads = {"hearth": secure, "plain": plain}
        cpu = measure_fan_out(scale, loads, requests=seeded.posts, expect=n, size=size)

        # The first batch also uses up the memory that the server has freed.
        full_ms = _open_keepalives(stack, server, n // 2, resume=False)
        before = server.rss_bytes()
        resumed_ms = _open_keepalives(stack, server, n // 2, resume=True)
        keepalive_kib = (server.rss_bytes() - before) / (n // 2) / 1024
    cost = ratios(cpu["hearth"], cpu["plain"])
    return [
        Result("tls", format_spread(cost), "≤ 1.4", median(cost) <= 1.4, cpu),
        Result("tls.memory", f"{session_kib:.1f}", "≤ 28", session_kib <= 28),
        Result("tls.keepalive", f"{keepalive_kib:.1f}", "", None),
        Result("tls.connect", f"{full_ms:.2f} ms, or {resumed_ms:.2f} ms if resumed", "", None),
    ]
