"""Keeps bound sockets open while this process executes its successor, so that clients queue up.

The old program passes each socket with the address that it was bound for. The new one gets it back
when it binds the same address, and closes those that it doesn't ask for. Unlike the sockets of a
service manager, these never override the configuration.
"""

import errno
import os
import socket
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from weakref import WeakKeyDictionary

import msgspec

_ENV = "_HEARTH_SOCKETS"


class Endpoint(NamedTuple):
    """The requested address. Port 0 stays 0, and a Unix socket's `host` is its path."""

    kind: int
    host: str
    port: int = 0


_bound = WeakKeyDictionary[socket.socket, Endpoint]()
_kept: dict[socket.socket, Endpoint] = {}
"""Copies for the next program, which outlive the originals."""
_received: dict[socket.socket, Endpoint] = {}
"""The previous program's sockets that nobody has asked for yet."""


def bind(endpoint: Endpoint, create: Callable[[], socket.socket]) -> socket.socket:
    """Return the previous program's socket for `endpoint`, or else a new one from `create`."""
    sock = next((sock for sock, known in _received.items() if known == endpoint), None)
    if sock is not None:
        del _received[sock]
    else:
        try:
            sock = create()
        except OSError as error:
            # For example, 127.0.0.1:8080 has become 0.0.0.0:8080.
            rivals = [sock for sock in _received if _is_rival(sock, endpoint)]
            if error.errno != errno.EADDRINUSE or not rivals:
                raise
            for rival in rivals:
                del _received[rival]
                _close(rival)
            sock = create()
    _bound[sock] = endpoint
    return sock


def _is_rival(sock: socket.socket, endpoint: Endpoint) -> bool:
    port = 0 if sock.family == socket.AF_UNIX else sock.getsockname()[1]
    return (sock.type, port) == (endpoint.kind, endpoint.port)


def keep() -> None:
    """Keep the sockets that are open now, even if their owners close them."""
    _kept.update({sock.dup(): endpoint for sock, endpoint in _bound.items() if sock.fileno() >= 0})


def is_keeping() -> bool:
    """Return whether sockets are kept for the next program. Their files must then stay."""
    return bool(_kept)


def release() -> None:
    """Undo `keep`."""
    while _kept:
        _close(_kept.popitem()[0])


def pass_on() -> dict[str, str]:
    """Let the kept sockets survive an exec, and return the variables that describe them."""
    for sock in _kept:
        sock.set_inheritable(True)
    described = [(sock.fileno(), endpoint) for sock, endpoint in _kept.items()]
    return {_ENV: msgspec.json.encode(described).decode()} if described else {}


def receive() -> None:
    """Take over the previous program's sockets. No child process inherits them."""
    text = os.environ.pop(_ENV, "[]")
    for fd, endpoint in msgspec.json.decode(text, type=list[tuple[int, Endpoint]]):
        sock = socket.socket(fileno=fd)
        sock.set_inheritable(False)
        if sock.family == socket.AF_UNIX and not Path(endpoint.host).is_socket():
            sock.close()  # Nobody could reach it.
        else:
            _received[sock] = endpoint


def unclaimed() -> list[Endpoint]:
    """Return the endpoints of the received sockets that nobody has asked for yet."""
    return list(_received.values())


def close_unclaimed() -> None:
    """Close the received sockets that this program has no use for."""
    while _received:
        _close(_received.popitem()[0])


def _close(sock: socket.socket) -> None:
    if sock.family == socket.AF_UNIX:
        with suppress(OSError):
            os.unlink(sock.getsockname())
    sock.close()
