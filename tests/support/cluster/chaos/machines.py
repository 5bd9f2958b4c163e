"""Machines with their own network and clock. The test's own namespace routes between them."""

import asyncio
import os
import signal
import struct
import subprocess
import time
from collections.abc import Awaitable, Callable, Generator, Iterable, Sequence
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import TypeVar

from tests.support.cluster.namespaces import NetworkNamespace
from tests.support.loopback import NAMESPACE_VARIABLE
from tests.support.requirements import require_program
from tests.support.services.router import GATEWAY, configure

T = TypeVar("T")

SANDBOX = (
    "setpriv", "--pdeathsig", "KILL",
    "unshare", "--map-root-user", "--net", "--ipc", "--pid", "--kill-child", "--mount-proc",
    "sh", "-c", '"$@"; exit', "init",
)  # fmt: skip
"""A command prefix. No packet leaves the sandbox, and no process outlives it."""

START_TIMEOUT_S = 240.0

_tables = count()


async def eventually(
    check: Callable[[], Awaitable[T]], within_s: float, *errors: type[Exception]
) -> T:
    """Repeat a check until it passes. It fails if an attempt that began too late does."""
    deadline, delay_s = time.monotonic() + within_s, 0.2
    while time.monotonic() < deadline:
        with suppress(AssertionError, *errors):
            return await check()
        await asyncio.sleep(delay_s)
        delay_s = min(1.0, 1.3 * delay_s)
    return await check()


def send_signal(pids: Iterable[int], number: signal.Signals) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


class Network:
    """The router. Create it inside `SANDBOX`."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.clock_library = folder, folder / "clock.so"
        self.machines: list[Machine] = []
        source = Path(__file__).with_name("clock.c")
        _run("gcc", "-shared", "-fPIC", "-o", self.clock_library, source, "-ldl")
        _run("ip", "link", "set", "lo", "up")
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

    def attach(self, machine: "Machine") -> str:
        """Connect a machine, and return its address."""
        self.machines.append(machine)
        host, name = f"{GATEWAY}{len(self.machines):02}", machine.name
        for command in (
            f"link add name {name} type veth peer name eth0 netns {machine.namespace.pid}",
            f"addr add {GATEWAY} peer {host} dev {name}",
            f"link set {name} up",
        ):
            _run("ip", *command.split())
        configure(
            machine.namespace,
            f"addr add {host} peer {GATEWAY} dev eth0",
            "link set eth0 up",
            f"route add default via {GATEWAY}",
        )
        return host

    @contextmanager
    def dropping(self, links: Iterable[tuple["Machine", "Machine"]]) -> Generator[None]:
        """Silently drop the packets from the first machine of each pair to the second."""
        table = f"table ip cut{next(_tables)}"
        rules = "".join(f"ip saddr {one.host} ip daddr {two.host} drop;" for one, two in links)
        _run("nft", f"{table} {{ chain cut {{ type filter hook forward priority 0; {rules} }}; }}")
        try:
            yield
        finally:
            _run("nft", f"delete {table}")


class Machine:
    """Runs one server, which subclasses name in `command`."""

    stop_signal = signal.SIGTERM

    def __init__(self, network: Network, name: str) -> None:
        self.name, self.namespace = name, NetworkNamespace()
        self.folder, self.log = network.folder / name, network.folder / f"{name}.log"
        self.host = network.attach(self)
        self._id = os.readlink(f"/proc/{self.namespace.pid}/ns/net")
        self._clock = network.folder / f"{name}.clock"
        self._clock.write_bytes(struct.pack("i", 0))
        self.folder.mkdir(mode=0o700)
        self.log.touch()
        self.command: Sequence[str | Path] = ()
        self.env = os.environ | {
            "LD_PRELOAD": str(network.clock_library),
            "CLOCK_OFFSET_FILE": str(self._clock),
            NAMESPACE_VARIABLE: self._id,
        }
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def pids(self) -> list[int]:
        """Return the server's processes, including orphans."""
        found: list[int] = []
        for path in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if os.readlink(path / "ns/net") == self._id:
                    found.append(int(path.name))
        return sorted({*found} - {self.namespace.pid})

    async def start(self) -> None:
        """Start the server unless it runs, and wait until it answers."""
        if not self.is_running:
            await self.kill()
            self._spawn()

        async def answers() -> None:
            if not self.is_running:
                raise RuntimeError(f"{self.name} has exited: {self.log.read_text()[-1000:]}")
            await self.ping()

        await eventually(answers, START_TIMEOUT_S, OSError)

    async def ping(self) -> None:
        """Raise OSError or AssertionError unless the server answers."""

    async def stop(self) -> None:
        assert self.process is not None
        self.process.send_signal(self.stop_signal)
        await asyncio.to_thread(self.process.wait, START_TIMEOUT_S)

    async def kill(self) -> None:
        async with asyncio.timeout(START_TIMEOUT_S):
            while (pids := self.pids()) or self.is_running:
                send_signal(pids, signal.SIGKILL)
                await asyncio.sleep(0.1)

    def set_clock(self, offset_s: int) -> None:
        with self._clock.open("r+b") as file:
            file.write(struct.pack("i", offset_s))

    def _spawn(self) -> None:
        with self.log.open("ab") as log:
            command = *self.namespace.enter(), *self.command
            self.process = subprocess.Popen(
                command, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )


def _run(program: str, *arguments: str | Path) -> None:
    subprocess.run([require_program(program), *arguments], check=True)
