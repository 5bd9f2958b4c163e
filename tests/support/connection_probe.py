"""Sends requests over new connections, to show that a server never refuses one."""

import socket
import ssl
import threading
from contextlib import ExitStack
from typing import Self

Address = tuple[str, int] | str
"""A host and a port, or the path of a Unix socket."""


def ask(address: Address, path: str = "/healthz", tls: ssl.SSLContext | None = None) -> bytes:
    """Send one GET over a new connection, and return the whole answer."""
    with ExitStack() as stack:
        if isinstance(address, str):
            sock = stack.enter_context(socket.socket(socket.AF_UNIX))
            sock.settimeout(60)
            sock.connect(address)
        else:
            sock = stack.enter_context(socket.create_connection(address, 60))
            if tls is not None:
                sock = stack.enter_context(tls.wrap_socket(sock, server_hostname=address[0]))
        sock.sendall(f"GET {path} HTTP/1.1\r\nHost: here\r\nConnection: close\r\n\r\n".encode())
        received = b""
        while piece := sock.recv(65536):
            received += piece
        return received


class ConnectionProbe:
    """Connects to an address again and again, with one request each time, on several threads."""

    def __init__(self, address: Address, tls: ssl.SSLContext | None = None) -> None:
        self._address, self._tls = address, tls
        self.answers: list[bytes] = []
        """The status line of each response."""
        self.faults: list[str] = []
        self._stopped = threading.Event()
        self._threads = [threading.Thread(target=self._run) for _ in range(4)]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def _run(self) -> None:
        while not self._stopped.wait(0.02):
            try:
                received = ask(self._address, "/api/v10/gateway", self._tls)
            except OSError as error:
                self.faults.append(repr(error))
            else:
                self.answers.append(received.partition(b"\r\n")[0])
