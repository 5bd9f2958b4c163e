"""A proxy for PostgreSQL that counts round trips and loses commits."""

import socket
import threading
from contextlib import suppress


class Relay:
    """A way to the database that can break during a commit.

    With `cut` set to `before`, the commit does not arrive. With `after`, its answer is lost.
    """

    def __init__(self, port: int) -> None:
        self._port = port
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self.cut = ""
        self.round_trips = 0
        """How often a client has sent something after a response."""
        self._has_responded = True
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        """Accept no more connections."""
        self._listener.close()

    def refuse(self) -> None:
        """Refuse new connections, and keep the open ones."""
        self._listener.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                there = socket.create_connection(("127.0.0.1", self._port))
                threading.Thread(target=self._ask, args=(client, there), daemon=True).start()
                threading.Thread(target=self._answer, args=(there, client), daemon=True).start()

    def _ask(self, client: socket.socket, there: socket.socket) -> None:
        with suppress(OSError):
            while data := client.recv(1 << 16):
                if b"COMMIT\0" in data and self.cut == "before":
                    break
                self.round_trips += self._has_responded
                self._has_responded = False
                there.sendall(data)
        self._end(client, there)
        client.close()

    def _answer(self, there: socket.socket, client: socket.socket) -> None:
        with suppress(OSError):
            while data := there.recv(1 << 16):
                if b"COMMIT\0" in data and self.cut == "after":
                    break
                self._has_responded = True
                client.sendall(data)
        self._end(client, there)
        there.close()

    def _end(self, *sockets: socket.socket) -> None:
        self.cut = ""
        for item in sockets:
            with suppress(OSError):
                item.shutdown(socket.SHUT_RDWR)
