"""The admin socket client. It imports little, so that `hearth admin` starts quickly."""

import json
import socket
from pathlib import Path
from typing import Any


def send_admin_request(
    path: Path, request: dict[str, Any], timeout_s: float | None = None
) -> dict[str, Any]:
    """Call the server that listens at `path`, and wait. Raises OSError if there is none."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        connection.settimeout(timeout_s)
        connection.connect(str(path))
        connection.sendall(json.dumps(request).encode() + b"\n")
        with connection.makefile("rb") as responses:
            return json.loads(
                responses.readline()
                or b'{"error":{"message":"The server stopped before it answered."}}'
            )
