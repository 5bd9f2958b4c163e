"""A real S3 server on this machine: nanio, which keeps each object as a file."""

import os
import signal
import socket
import subprocess
import sys
import time
from itertools import count
from pathlib import Path
from typing import Any

from hearth.store.files.bucket_location import BucketLocation
from tests.support.harness import POLL_INTERVAL_S, START_TIMEOUT_S, reserve_port

KEY, SECRET, BUCKET = "hearth-test", "correct-horse", "files"

_prefixes = count()


class S3Server:
    """The server with one bucket. Each test uses a prefix of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder / BUCKET
        self.folder.mkdir()
        self.port = reserve_port()
        self.log = folder / "log"
        self.process: subprocess.Popen[bytes] | None = None
        self.start()

    @property
    def url(self) -> str:
        """Return the address of the server."""
        return f"http://127.0.0.1:{self.port}"

    def start(self) -> None:
        """Start the server, and wait until it accepts connections."""
        command = [sys.executable, "-m", "nanio", "serve", "--host", "127.0.0.1"]
        command += ["--port", str(self.port), "--data-dir", str(self.folder.parent)]
        keys = {"NANIO_ACCESS_KEY": KEY, "NANIO_SECRET_KEY": SECRET}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [*command, "--no-access-log"], env={**os.environ, **keys}, stdout=log, stderr=log
            )
        end = time.monotonic() + 3 * START_TIMEOUT_S
        while time.monotonic() < end:
            try:
                socket.create_connection(("127.0.0.1", self.port), 1).close()
                return
            except OSError:
                assert self.process.poll() is None, self.log.read_text()
                time.sleep(POLL_INTERVAL_S)
        raise TimeoutError(self.log.read_text())

    def kill(self) -> None:
        """End the server at once. Its objects stay."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def freeze(self) -> None:
        """Let the server accept connections, but answer nothing."""
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        """Let the server go on."""
        assert self.process is not None
        self.process.send_signal(signal.SIGCONT)

    def place(self) -> BucketLocation:
        """Return a new, empty bucket location."""
        return BucketLocation(BUCKET, f"test/{next(_prefixes)}", self.url, "us-east-1", KEY, SECRET)

    def path(self, place: BucketLocation, key: str = "") -> Path:
        """Return the file of an object."""
        return self.folder / place.prefix / key


def settings(place: BucketLocation) -> dict[str, Any]:
    """Return the environment that stores a server's files at a bucket location."""
    return {
        "HEARTH_STORAGE_FILES": place.name,
        "HEARTH_STORAGE_S3_ENDPOINT": place.endpoint,
        "HEARTH_STORAGE_S3_KEY_ID": place.key_id,
        "HEARTH_STORAGE_S3_SECRET": place.secret,
    }
