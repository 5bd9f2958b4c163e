"""The admin socket client. It imports little, so that `hearth admin` starts quickly."""

import json
import socket
import time
from math import inf
from pathlib import Path
from typing import Any

from hearth.util import server_lock

LEADER_TIMEOUT_S = 5.0
"""How long a call waits for a server's next leader. The doctor's checks have ten seconds."""

POLL_INTERVAL_S = 0.05

NOT_READY = "The server is starting or stopping. Try again in a few seconds."


def send_admin_request(
    path: Path, request: dict[str, Any], timeout_s: float | None = None
) -> dict[str, Any]:
    """Call the server that listens at `path`, and wait. Raises OSError if there is none.

    A server that is starting, restarting or stopping still runs, so its response is an error.
    """
    deadline = time.monotonic() + min(LEADER_TIMEOUT_S, timeout_s or inf)
    while True:
        try:
            return _send(path, request, timeout_s)
        except (FileNotFoundError, ConnectionError):  # No leader has read the request.
            if not server_lock.is_held(path.parent):
                raise
        if time.monotonic() > deadline:
            return {"error": {"message": NOT_READY}}
        time.sleep(POLL_INTERVAL_S)


def _send(path: Path, request: dict[str, Any], timeout_s: float | None) -> dict[str, Any]:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        connection.settimeout(timeout_s)
        connection.connect(str(path))
        connection.sendall(json.dumps(request).encode() + b"\n")
        with connection.makefile("rb") as responses:
            return json.loads(
                responses.readline()
                or b'{"error":{"message":"The server stopped before it answered."}}'
            )
