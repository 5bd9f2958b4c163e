"""Runs Windows programs under Wine 10, in a Debian root with a network of its own.

Debian 12's Wine 8 can't start programs from a current Go.
"""

import asyncio
import sys
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from tests.support.companion import Desktop, Program
from tests.support.paths import ROOT
from tests.support.requirements import CACHE, missing, probe

WINE_ROOT = CACHE / "wine-trixie"
UNSHARE = "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child"

_SETUP = """
ip link set lo up
mount --rbind /dev "$0/dev"
mount -t proc proc "$0/proc"
mount --bind "$1" "$0/tmp"
mkdir "$0/tmp/.X11-unix"
mount --bind /tmp/.X11-unix "$0/tmp/.X11-unix"
cd "$2"
shift 2
exec "$@"
"""

_ENVIRONMENT = (
    "HOME=/tmp",
    "WINEPREFIX=/tmp/prefix",
    "WINEDEBUG=-all",
    "WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=",  # Wine would offer to download two.
)


class Wine:
    """Programs see `folder` as /tmp."""

    def __init__(self, desktop: Desktop, namespaces: Program) -> None:
        self._desktop = desktop
        self._proc = f"/proc/{namespaces.process.pid}/ns"

    def start(self, program: str, *args: str, **options: int) -> Program:
        enter = f"--mount={self._proc}/mnt", f"--net={self._proc}/net"
        root = f"--pid={self._proc}/pid_for_children", "chroot", str(WINE_ROOT)
        command = "env", *_ENVIRONMENT, "/usr/lib/wine/wine64", program, *args
        return self._desktop.start("nsenter", *enter, *root, *command, **options)


async def _join(*connections: tuple[asyncio.StreamReader, asyncio.StreamWriter]) -> None:
    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(ConnectionError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.close()

    first, second = connections
    await asyncio.gather(copy(first[0], second[1]), copy(second[0], first[1]))


@asynccontextmanager
async def open_wine(desktop: Desktop, folder: Path, port: int) -> AsyncGenerator[Wine]:
    """Start the namespaces, in which only one port of this machine's loopback is reachable."""
    probe("chroot in a namespace", *UNSHARE, "chroot", "/", "true")
    if not (WINE_ROOT / ".whole").exists():
        missing("Wine")
    socket = str(desktop.runtime_dir / "port")

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await _join((reader, writer), await asyncio.open_connection("127.0.0.1", port))

    forwarder = await asyncio.start_unix_server(forward, socket)
    setup = "sh", "-ec", _SETUP, str(WINE_ROOT), str(folder), str(ROOT)
    namespaces = desktop.start(*UNSHARE, *setup, sys.executable, "-m", __name__, str(port), socket)
    try:
        await namespaces.prints("forwarding")
        yield Wine(desktop, namespaces)
    finally:
        namespaces.process.kill()  # This ends all of Wine's processes.
        forwarder.close()


async def _forward_from_namespace(port: int, socket: str) -> None:
    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await _join((reader, writer), await asyncio.open_unix_connection(socket))

    server = await asyncio.start_server(forward, "127.0.0.1", port)
    sys.stderr.write("forwarding\n")
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(_forward_from_namespace(int(sys.argv[1]), sys.argv[2]))
