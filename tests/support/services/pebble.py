"""Pebble, the test CA of Let's Encrypt, with a DNS server that resolves all names locally."""

import contextlib
import json
import os
import shutil
import socket
import ssl
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from hearth.net.tls.local_ca import LocalCa
from tests.support.harness import POLL_INTERVAL_S, START_TIMEOUT_S, reserve_port
from tests.support.requirements import CACHE, missing, slow_only

NEWER = CACHE / "pebble-2.10.3" / "pebble"
"""A Pebble with profiles and renewal windows, which Debian's lacks. `make test-slow` builds it."""

DAY_S = 86_400


class Pebble:
    """A running authority. It connects to `https_port` and `http_port` of 127.0.0.1."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.port, self.manage_port = reserve_port(), reserve_port()
        self.https_port, self.http_port = reserve_port(), reserve_port()
        self.directory = f"https://127.0.0.1:{self.port}/dir"
        self.own_root = folder / "pebble-root.pem"
        """The root of Pebble's own HTTPS."""
        self.root = folder / "root.pem"
        """The root of the certificates that Pebble issues."""
        self.log = folder / "pebble.log"

    @property
    def env(self) -> dict[str, str]:
        """The settings that make a server ask this authority."""
        return {
            "HEARTH_TLS_ACME_DIRECTORY": self.directory,
            "HEARTH_TLS_ACME_ROOT": str(self.own_root),
        }

    def trust(self) -> ssl.SSLContext:
        """Return the context of a client that trusts what this authority issues."""
        return ssl.create_default_context(cafile=self.root)

    def manage(self, path: str, body: object = None) -> bytes:
        """Call Pebble's interface for tests."""
        context = ssl.create_default_context(cafile=self.own_root)
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )
        data = None if body is None else json.dumps(body).encode()
        with opener.open(
            f"https://127.0.0.1:{self.manage_port}{path}", data, START_TIMEOUT_S
        ) as reply:
            return reply.read()


@contextlib.contextmanager
def run_pebble(folder: Path, *, valid_s: int = 90 * DAY_S, newer: bool = False) -> Iterator[Pebble]:
    """Run an authority whose certificates are valid for `valid_s`. Skip the test without Pebble."""
    slow_only("Pebble")
    program = shutil.which(NEWER if newer else "pebble")
    if program is None or shutil.which("pebble-challtestsrv") is None:
        missing("Pebble")
    folder.mkdir(parents=True, exist_ok=True)
    pebble, names_port = Pebble(folder), reserve_port()
    names = f"127.0.0.1:{names_port}"
    (folder / "pebble.json").write_text(json.dumps({"pebble": _settings(pebble, valid_s)}))
    name_server = [
        "pebble-challtestsrv",
        "-dns01",
        names,
        "-management",
        f"127.0.0.1:{reserve_port()}",
    ]
    name_server += ["-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", ""]
    authority = [program, "-config", str(folder / "pebble.json"), "-dnsserver", names]
    # Each order needs a new challenge, and some nonces are rejected, as real authorities do.
    habits = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0", "PEBBLE_WFE_NONCEREJECT": "15"}
    with contextlib.ExitStack() as stack:
        log = stack.enter_context(pebble.log.open("ab"))
        for command, ports in (
            (name_server, [names_port]),
            (authority, [pebble.port, pebble.manage_port]),
        ):
            process = subprocess.Popen(command, stdout=log, stderr=log, env=os.environ | habits)
            stack.enter_context(process)
            stack.callback(process.kill)
            for port in ports:
                while not _is_listening(port):
                    assert process.poll() is None, pebble.log.read_text()
                    time.sleep(POLL_INTERVAL_S)
        pebble.root.write_bytes(pebble.manage("/roots/0"))
        yield pebble


def _settings(pebble: Pebble, valid_s: int) -> dict[str, Any]:
    both = pebble.folder / "pebble.pem"
    both.write_bytes(b"".join(LocalCa.create(pebble.own_root, "localhost").issue(["127.0.0.1"])))
    return {
        "listenAddress": f"127.0.0.1:{pebble.port}",
        "managementListenAddress": f"127.0.0.1:{pebble.manage_port}",
        "certificate": str(both),
        "privateKey": str(both),
        "httpPort": pebble.http_port,
        "tlsPort": pebble.https_port,
        "certificateValidityPeriod": valid_s,
        # Only newer versions read the following.
        "keyAlgorithm": "ecdsa",
        "retryAfter": {"authz": 1, "order": 1},
        "profiles": {
            "default": {"description": "usual", "validityPeriod": valid_s},
            "shortlived": {"description": "six days", "validityPeriod": 6 * DAY_S},
        },
    }


def _is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
