"""The connection inside a node: its member tells the workers where the owner is.

The member also answers their jobs for its search index.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

import msgspec
from msgspec import Struct

from hearth.core.cluster.nodes import Address
from hearth.edge.tasks import Tasks
from hearth.net.cluster.key import Key
from hearth.net.cluster.services import reach
from hearth.net.workers.relay import listen, remove
from hearth.net.workers.wire import Gone, Kind, Wire

P = TypeVar("P", bound=asyncio.Protocol)

GUIDE_SOCKET = "node.sock"
"""Name of the socket in the data directory where the workers of a node reach its member."""

RETRY_S = 0.05


class View(Struct, frozen=True):
    """The cluster as the member of a node sees it."""

    owner: Address | None = None
    epoch: int = 0
    cut_off: bool = False
    """Whether this node reaches no majority of the nodes that vote."""
    searches: bool = False
    """Whether the member takes jobs for its search index."""
    in_doubt: bool = False
    """Whether this node will be cut off soon, unless the nodes that vote answer again."""


class Load(Struct, frozen=True):
    """The state of one worker."""

    sessions: int = 0
    lag_s: float | None = None
    """The time that the owner's last answer took, behind all events. None without an owner."""
    rules: tuple[str, str] | None = None
    """`Work.rules`, if this worker does jobs."""


class Guided:
    """The member's side: the workers that are connected at `path`. `do` answers their jobs."""

    def __init__(self, path: Path, do: Callable[[bytes], Awaitable[bytes]]) -> None:
        self._path, self._do = path, do
        self._tasks = Tasks()
        self._server: asyncio.Server | None = None
        self.view: View | None = None
        self.loads: dict[Wire, Load] = {}

    async def open(self) -> None:
        """Accept workers."""
        self._server = await listen(self._path, lambda: Wire(self._heard, self._gone))

    def close(self) -> None:
        """Accept no more workers."""
        if self._server is not None:
            self._server.close()
            remove(self._path)

    def tell(self, view: View) -> None:
        """Send a view that has changed, at once: this process may end right afterwards."""
        if view != self.view:
            self.view = view
            for wire in self.loads:
                wire.say(Kind.VIEW, msgspec.msgpack.encode(view))
                wire.flush()

    def _heard(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind is Kind.JOB:
            self._tasks.start(self._answer(wire, number, data), name="job")
            return
        if wire not in self.loads and self.view is not None:
            wire.say(Kind.VIEW, msgspec.msgpack.encode(self.view))
        self.loads[wire] = msgspec.msgpack.decode(data, type=Load)

    async def _answer(self, wire: Wire, number: int, data: bytes) -> None:
        said = b""
        try:
            said = await self._do(data)
        finally:
            wire.say(Kind.ANSWER, said, number)

    def _gone(self, wire: Wire) -> None:
        self.loads.pop(wire, None)


class Guide:
    """A worker's side, on the node `name`. The last view stays while the member starts again."""

    def __init__(self, path: Path, name: str, key: Key) -> None:
        self._path, self._name, self._key = path, name, key
        self._wire: Wire | None = None
        self.view = View()
        self.told = asyncio.Event()
        """Set with the first view."""
        self.hooks: list[Callable[[], None]] = []
        """Called after each new view."""

    async def run(self) -> None:
        """Stay connected to the member until this task is cancelled."""
        loop, gone = asyncio.get_running_loop(), asyncio.Event()
        while True:
            with suppress(OSError):
                gone.clear()
                _, self._wire = await loop.create_unix_connection(
                    lambda: Wire(self._heard, lambda wire: gone.set()), str(self._path)
                )
                self.report(Load())
                try:
                    await gone.wait()
                finally:
                    self._wire.cut()
            await asyncio.sleep(RETRY_S)

    def report(self, load: Load) -> None:
        """Tell the member how this worker is."""
        if self._wire is not None:
            self._wire.say(Kind.LOAD, msgspec.msgpack.encode(load))

    async def ask(self, job: bytes) -> bytes:
        """Return the member's answer to a job, or nothing."""
        if self._wire is not None and self.view.searches:
            with suppress(Gone):
                return await self._wire.ask(Kind.JOB, job)
        return b""

    async def reach(self, address: Address, service: str, make: Callable[[], P]) -> P:
        """Open a link to a service of any node; return its protocol. Raises OSError."""
        return await reach(address, self._key, service, self._name, make)

    def _heard(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        self.view = msgspec.msgpack.decode(data, type=View)
        self.told.set()
        for hook in self.hooks:
            hook()
