"""The TLS transport on the server's event loop, against a client that controls every byte."""

import asyncio
import gc
import random
import shutil
import socket
import ssl
import struct
import threading
import weakref
from contextlib import ExitStack, suppress
from contextvars import ContextVar
from itertools import product
from types import SimpleNamespace

import pytest
from aiohttp import web
from cryptography.hazmat.primitives.asymmetric import rsa

from hearth.net import listeners
from hearth.net.listeners import Listener
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.tls import handshake_threads, ticket_keys
from hearth.net.tls import transport as tls_transport
from hearth.net.tls.certificate import ServerCertificate
from hearth.net.tls.x509_util import generate_key
from hearth.util.loop import EventLoop
from tests.support.harness import wait_until
from tests.support.integration.tls import careless, ending_in

DATA = random.Random(1).randbytes(1 << 20)
REQUEST = ContextVar("request", default=None)


class Recorder(asyncio.Protocol):
    def __init__(self):
        self.data, self.events = bytearray(), []
        self.on_data = lambda: None

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self.data += data
        self.on_data()

    def eof_received(self):
        self.events.append("eof")

    def pause_writing(self):
        self.events.append("pause")

    def resume_writing(self):
        self.events.append("resume")

    def connection_lost(self, exc):
        self.events.append("lost")

    async def wait_lost(self):
        await wait_until(lambda: "lost" in self.events)


class Client:
    def __init__(self, sock, context, session):
        self.sock, self.loop = sock, asyncio.get_running_loop()
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, session=session)

    async def call(self, function, *args):
        while True:
            with suppress(ssl.SSLWantReadError):
                return function(*args)
            await self.send()
            if not self.incoming.write(await self.loop.sock_recv(self.sock, 1 << 16)):
                raise ConnectionResetError("closed without close_notify")

    async def send(self, data=b""):
        if data:
            self.tls.write(data)
        await self.loop.sock_sendall(self.sock, self.outgoing.read())

    async def read(self, size=1 << 30):
        """Read `size` bytes, or up to close_notify."""
        data = bytearray()
        while len(data) < size and (piece := await self.call(self.tls.read, 1 << 14)):
            data += piece
        return data

    def reset(self):
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.sock.close()


class Rig:
    """A listener with small socket buffers, whose connections get a `Recorder`."""

    def __init__(self, stack, pem, version):
        self.stack, self.pem, self.context = stack, pem, careless()
        self.context.maximum_version = version
        pem.write_bytes(ending_in(30))
        sock = socket.create_server(("127.0.0.1", 0))
        for option in (socket.SO_SNDBUF, socket.SO_RCVBUF):
            sock.setsockopt(socket.SOL_SOCKET, option, 1 << 16)
        limiter = ConnectionLimiter(9, lambda _: False)
        self.http = HttpServer(self.echo, limiter=limiter, head_timeout_s=60, body_rate_bytes=1)
        self.accepted = []
        self.http.accept = lambda: self.accepted.append(Recorder()) or self.accepted[-1]
        self.listener = Listener(self.http, sock, ServerCertificate(pem, pem))
        stack.callback(self.listener.close)

    async def echo(self, request):
        file = self.pem.with_name(request.scheme)
        file.write_bytes(await request.content.read())
        return web.FileResponse(file)

    def dial(self, session=None):
        sock = self.stack.enter_context(socket.create_connection(self.listener.address))
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 16)
        return Client(sock, self.context, session)

    async def accept(self):
        await wait_until(lambda: self.accepted and hasattr(self.accepted[-1], "transport"))
        self.stack.callback(self.accepted[-1].transport.abort)
        return self.accepted.pop()

    async def connect(self, session=None):
        client = self.dial(session)
        await client.call(client.tls.do_handshake)
        await client.send()
        return client, await self.accept()


def with_rig(test):
    @pytest.mark.parametrize("version", ["TLSv1_2", "TLSv1_3"])
    def run(tmp_path, monkeypatch, caplog, version):
        async def main():
            with ExitStack() as stack:
                rig = Rig(stack, tmp_path / "server.pem", ssl.TLSVersion[version])
                rig.monkeypatch, rig.caplog = monkeypatch, caplog
                await rig.listener.open()
                await asyncio.wait_for(test(rig), 30)

        with asyncio.Runner(loop_factory=EventLoop) as runner:
            runner.run(main())
        assert not caplog.records

    return run


@with_rig
async def test_partial_writes_keep_their_order_and_pause_the_writer(rig):
    for size in (700, 16_384, 16_385, len(DATA)):
        client, server = await rig.connect()
        for start in range(0, len(DATA), size):
            piece = bytearray(DATA[start : start + size])
            server.transport.write(piece)
            piece.clear()
        assert server.events == ["pause"]
        await client.send(b"still heard")
        await wait_until(lambda server=server: server.data == b"still heard")
        assert await client.read(len(DATA)) == DATA
        assert (server.events, server.transport.get_write_buffer_size()) == (["pause", "resume"], 0)


@with_rig
async def test_paused_reading_holds_back_the_sender(rig):
    client, server = await rig.connect()
    server.transport.pause_reading()
    sending = asyncio.create_task(client.send(DATA))
    await asyncio.sleep(0.05)
    assert (sending.done(), server.data) == (False, b"")
    contexts = set()
    server.on_data = lambda: contexts.add(REQUEST.get())
    REQUEST.set("the request that resumes")
    server.transport.resume_reading()
    await wait_until(lambda: server.data == DATA)
    assert contexts == {None}


@with_rig
async def test_a_record_may_arrive_byte_by_byte(rig):
    client, server = await rig.connect()
    client.tls.write(b"hello")
    while byte := client.outgoing.read(1):
        client.sock.send(byte)
        await asyncio.sleep(0)
    await wait_until(lambda: server.data == b"hello")


@pytest.mark.low_thresholds
@with_rig
async def test_close_delivers_everything_to_a_peer_that_still_sends(rig):
    client, server = await rig.connect()
    server.transport.write(DATA)
    server.transport.close()
    server.transport.write(b"too late")
    await client.send(bytes(50_000))
    assert await client.read() == DATA
    client.sock.close()
    await server.wait_lost()
    assert not server.data


@with_rig
async def test_close_gives_up_on_a_silent_peer(rig):
    rig.monkeypatch.setattr(tls_transport, "CLOSE_TIMEOUT_S", 0.01)
    for unsent in (b"", DATA):
        _, server = await rig.connect()
        server.transport.write(unsent)
        server.transport.close()
        await server.wait_lost()


@with_rig
async def test_close_notify_waits_for_a_paused_reader_and_is_answered(rig):
    client, server = await rig.connect()
    server.on_data = server.transport.pause_reading
    client.tls.write(b"bye")
    closing = asyncio.create_task(client.call(client.tls.unwrap))
    await wait_until(lambda: server.data == b"bye")
    assert not server.events
    server.transport.resume_reading()
    await closing
    await server.wait_lost()
    assert server.events == ["eof", "lost"]


@with_rig
async def test_every_ending_is_reported_once_and_frees_the_protocol(rig):
    gc.disable()
    rig.stack.callback(gc.enable)
    for ending in (Client.reset, lambda client: client.sock.close()):
        for records, unsent, closes in ((1, b"", 0), (40, b"", 0), (1, DATA, 0), (1, b"", 1)):
            client, server = await rig.connect()
            server.transport.write(unsent)
            if closes:
                server.transport.close()
            for _ in range(records):
                client.tls.write(b"x")
            client.sock.send(client.outgoing.read())
            ending(client)
            await server.wait_lost()
            assert server.events.count("lost") == 1
            assert unsent or closes or len(server.data) == records
            server = weakref.ref(server)
            assert server() is None


@with_rig
async def test_a_broken_connection_leaves_the_others_alone(rig):
    bystander, served = await rig.connect()
    client, server = await rig.connect()
    client.sock.send(b"\x17\x03\x03\x00\x20" + bytes(32))
    await server.wait_lost()
    client, server = await rig.connect()
    server.on_data = lambda: 1 / 0
    await client.send(b"x")
    await server.wait_lost()
    assert "ZeroDivisionError" in rig.caplog.text
    rig.caplog.clear()
    for records, notifies, resets in product((0, 40), (False, True), (False, True)):
        # The server fails to send its session tickets, or its close_notify.
        client = rig.dial()
        await client.call(client.tls.do_handshake)
        for _ in range(records):
            client.tls.write(b"x")
        if notifies:
            with suppress(ssl.SSLWantReadError):
                client.tls.unwrap()
        client.sock.send(client.outgoing.read())
        (client.reset if resets else client.sock.close)()
        for _ in range(10):
            await bystander.send(b"ping")
            await asyncio.sleep(0)
        served.transport.write(b"pong")
        assert (await bystander.read(4), served.events) == (b"pong", [])


@with_rig
async def test_stalled_and_invalid_handshakes_are_closed(rig):
    rig.http.head_timeout_s = 0.05
    for hello in (b"", b"\x16\x03\x01\x02\x00\x01", b"GET / HTTP/1.1\r\n\r\n"):
        client = rig.dial()
        client.sock.send(hello)
        while await client.loop.sock_recv(client.sock, 100):
            pass
    rig.dial().reset()
    await wait_until(lambda: rig.listener.failed_handshakes == 4)
    assert not any(server.events for server in rig.accepted)


@with_rig
async def test_sessions_resume_after_a_lost_connection_and_a_new_certificate(rig):
    session = None
    for _ in range(3):
        client, server = await rig.connect(session)
        assert client.tls.session_reused == (session is not None)
        server.transport.write(b"x")
        await client.read(1)
        session = client.tls.session
        client.reset()
        await server.wait_lost()
        rig.pem.write_bytes(ending_in(60))
        rig.listener.certificate.refresh()


async def visit(rig, session=None):
    """Return whether a connection has resumed the session, and its own session."""
    client, server = await rig.connect(session)
    server.transport.write(b"x")
    await client.read(1)
    result = client.tls.session_reused, client.tls.session
    client.reset()
    await server.wait_lost()
    return result


def pass_weeks(rig, weeks):
    later = ticket_keys.time.monotonic() + weeks * ticket_keys.ROTATION_INTERVAL_S
    rig.monkeypatch.setattr(ticket_keys, "time", SimpleNamespace(monotonic=lambda: later))
    rig.listener.certificate.refresh()


@with_rig
async def test_ticket_keys_change_every_week_with_or_without_a_renewal(rig):
    for key in None, generate_key(), rsa.generate_private_key(65537, 2048), generate_key():
        _, old = await visit(rig)
        pass_weeks(rig, 0.6)
        assert (await visit(rig, old))[0]
        if key is not None:
            rig.pem.write_bytes(ending_in(60, key=key))
            rig.listener.certificate.refresh()
        _, renewed = await visit(rig)
        pass_weeks(rig, 0.401)
        assert not (await visit(rig, old))[0]
        is_resumed, fresh = await visit(rig, renewed)
        assert not is_resumed
        assert (await visit(rig, fresh))[0]


@with_rig
async def test_ticket_keys_expire_even_if_the_files_are_unusable(rig):
    _, old = await visit(rig)
    rig.pem.unlink()
    pass_weeks(rig, 1)
    assert "not taken into use" in rig.caplog.text
    assert not (await visit(rig, old))[0]
    rig.pem.write_bytes(ending_in(60))
    rig.listener.certificate.refresh()
    assert not (await visit(rig, old))[0]
    _, fresh = await visit(rig)
    assert fresh.has_ticket
    assert (await visit(rig, fresh))[0]
    rig.caplog.clear()


@with_rig
async def test_an_expired_context_is_freed(rig):
    context = weakref.ref(rig.listener.certificate.context)
    pass_weeks(rig, 1)
    assert context() is None


@with_rig
async def test_a_new_certificate_may_have_another_key_algorithm(rig):
    rig.pem.write_bytes(ending_in(60, key=rsa.generate_private_key(65537, 2048)))
    rig.listener.certificate.refresh()
    client, _ = await rig.connect()
    assert ssl.DER_cert_to_PEM_cert(client.tls.getpeercert(True)) in rig.pem.read_text()


@with_rig
async def test_a_large_upload_and_download(rig):
    del rig.http.accept
    client, body = rig.dial(), DATA * 8
    await client.call(client.tls.do_handshake)
    await client.send(b"PUT / HTTP/1.0\r\nContent-Length: %d\r\n\r\n" % len(body) + body)
    assert (await client.read()).endswith(b"\r\n\r\n" + body)
    assert rig.pem.with_name("https").exists()
    client.sock.close()
    await wait_until(lambda: not rig.http.limiter.by_key)


@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl is missing")
@with_rig
async def test_keys_can_be_updated_during_a_download_but_not_endlessly_or_renegotiated(rig):
    can_update = rig.context.maximum_version == ssl.TLSVersion.TLSv1_3
    options = ["-brief", "-no_ign_eof", "-tls1_3" if can_update else "-tls1_2"]
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), asyncio.subprocess.PIPE)
    client = await asyncio.create_subprocess_exec(
        "openssl", "s_client", *options, rig.listener.url.removeprefix("https://"), **pipes
    )
    try:
        server = await rig.accept()
        if not can_update:
            client.stdin.write(b"R\n")
            assert b"no renegotiation" in await client.stderr.read()
            return
        for _ in range(3):
            server.transport.write(DATA)
            client.stdin.write(b"K\n")
            assert await client.stdout.readexactly(len(DATA)) == DATA
            await client.stderr.readuntil(b"KEYUPDATE")
        client.stdin.write(b"after\n")
        await wait_until(lambda: server.data == b"after\n")

        server.transport.pause_reading()
        for _ in range(200):  # A flood, which OpenSSL would consume in a single call.
            client.stdin.write(b"k\n")
            await client.stderr.readuntil(b"KEYUPDATE")
        server.transport.resume_reading()
        await server.wait_lost()
    finally:
        client.stdin.close()
        await asyncio.wait_for(client.communicate(), 10)


def dial_crowd(rig, count, protocols):
    """Send ClientHellos while the event loop stands still."""
    rig.http.limiter.limit = 999
    rig.context.set_alpn_protocols(protocols)
    clients = [rig.dial() for _ in range(count)]
    for client in clients:
        with suppress(ssl.SSLWantReadError):
            client.tls.do_handshake()
        client.sock.sendall(client.outgoing.read())
    return clients


def record_handshakes(rig):
    """Return a list that collects the client ports of the handshakes that start."""
    ports = []

    async def accept(sock, *arguments):
        ports.append(sock.getpeername()[1])
        await tls_transport.accept_tls(sock, *arguments)

    rig.monkeypatch.setattr(listeners, "accept_tls", accept)
    return ports


@with_rig
async def test_a_request_passes_a_crowd_and_those_who_left_cost_no_handshake(rig):
    ports = record_handshakes(rig)
    crowd = dial_crowd(rig, 60, ["http/1.1"])
    (poster,) = dial_crowd(rig, 1, ["h2", "http/1.1"])
    for client in crowd[30:40]:
        client.sock.close()
    for client in [poster, *crowd[:30], *crowd[40:]]:
        await client.call(client.tls.do_handshake)
    assert len(ports) == 51
    assert ports.index(poster.sock.getsockname()[1]) < 8
    await rig.listener.finish_handshakes(0)


@with_rig
async def test_a_full_queue_leaves_connections_in_the_backlog(rig):
    rig.monkeypatch.setattr(listeners, "MAX_HANDSHAKES", 0)
    ports = record_handshakes(rig)
    clients = dial_crowd(rig, 100, ["http/1.1"])
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    assert 0 < len(rig.listener._handshakes) < 20
    await wait_until(lambda: len(ports) == len(clients))
    await rig.listener.finish_handshakes(0)


@with_rig
async def test_a_restart_serves_queued_connections(rig):
    ports = record_handshakes(rig)
    clients = dial_crowd(rig, 100, ["http/1.1"])
    while not ports:  # noqa: ASYNC110  The queue empties in a few iterations.
        await asyncio.sleep(0)
    await rig.listener.empty_queue(60)
    await asyncio.sleep(0)
    assert len(ports) == len(clients)
    await rig.listener.finish_handshakes(0)


@with_rig
async def test_a_stop_closes_queued_connections(rig):
    ports = record_handshakes(rig)
    *_, last = dial_crowd(rig, 100, ["http/1.1"])
    while not ports:  # noqa: ASYNC110  The queue empties in a few iterations.
        await asyncio.sleep(0)
    await rig.listener.finish_handshakes(0)
    with pytest.raises(ConnectionResetError):
        await last.call(last.tls.do_handshake)
    assert rig.listener._by_address == {}


def use_threads(rig):
    """Treat every handshake as part of a crowd. Return an event that lets the threads work."""
    rig.monkeypatch.setattr(handshake_threads.HandshakeThreads, "admit", lambda _: True)
    gate, shake_hands = threading.Event(), ssl.SSLSocket.do_handshake
    rig.stack.callback(gate.set)
    rig.steps = []

    def wait_and_shake_hands(sock):
        if threading.current_thread() is not threading.main_thread():
            rig.steps.append(sock)
            gate.wait()
        shake_hands(sock)

    rig.monkeypatch.setattr(ssl.SSLSocket, "do_handshake", wait_and_shake_hands)
    return gate


@with_rig
async def test_slow_and_invalid_clients_hold_up_no_handshake_in_a_thread(rig):
    use_threads(rig).set()
    rig.http.limiter.limit = 999
    hellos = [b"", b"\x16\x03\x01\x02\x00\x01", b"GET / HTTP/1.1\r\n\r\n"]
    for hello in hellos * handshake_threads.MAX_STARTING:
        rig.dial().sock.send(hello)
    dial_crowd(rig, handshake_threads.MAX_STARTING, ["http/1.1"])  # These never finish.
    await wait_until(lambda: len(rig.accepted) >= 3 * handshake_threads.MAX_STARTING)
    await rig.listener.empty_queue(60)
    client = rig.dial()
    await client.call(client.tls.do_handshake)
    await client.send(b"ping")
    server = await rig.accept()
    server.transport.write(b"pong")
    assert await client.read(4) == b"pong"
    await wait_until(lambda: server.data == b"ping")
    await wait_until(lambda: rig.listener.failed_handshakes == handshake_threads.MAX_STARTING)
    await rig.listener.finish_handshakes(0)
    await wait_until(lambda: sum(sock.fileno() >= 0 for sock in {*rig.steps}) == 1)


@with_rig
async def test_a_request_passes_a_crowd_that_waits_for_threads(rig):
    gate, ports = use_threads(rig), record_handshakes(rig)
    crowd = dial_crowd(rig, 60, ["http/1.1"])
    for _ in range(60):
        await asyncio.sleep(0)
    (poster,) = dial_crowd(rig, 1, ["h2", "http/1.1"])
    await wait_until(lambda: len(rig.listener._queue._lanes) == 2)
    gate.set()
    for client in [poster, *crowd]:
        await client.call(client.tls.do_handshake)
    assert ports.index(poster.sock.getsockname()[1]) < 40
    await rig.listener.finish_handshakes(0)


@with_rig
async def test_a_socket_stays_open_while_a_thread_uses_it(rig):
    gate = use_threads(rig)
    dial_crowd(rig, 1, ["http/1.1"])
    await wait_until(lambda: rig.steps)
    await rig.listener.finish_handshakes(0)
    await wait_until(lambda: not rig.listener._handshakes)
    assert rig.steps[0].fileno() >= 0
    gate.set()
    await wait_until(lambda: rig.steps[0].fileno() < 0)
