"""An owner and the workers of a cluster in the test's process, joined by real sockets.

The test takes the part of the lease: it says when an owner ends, and when a worker learns of it.
Clients stay connected while their worker is cut off, so they get what a resume would bring.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, Self

import msgspec

from hearth.core.cluster.nodes import Address
from hearth.core.ids import IdMaker
from hearth.core.ports.processes import Alone
from hearth.edge.tasks import Tasks
from hearth.net.cluster.feed import Feed
from hearth.net.cluster.guide import Guide, Guided, View
from hearth.net.cluster.helpers import NodeHelpers, Rules
from hearth.net.cluster.key import Key
from hearth.net.cluster.line import NodeLine
from hearth.net.cluster.owner import ClusterOwner, Joining
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.copies import Copies
from hearth.net.workers.moves import Moves
from hearth.store.messages.log import LmdbLog
from hearth.world.bus import MemoryBus
from hearth.world.world import World
from tests.doors.inside import ANN, TEXT, Client, Inside
from tests.harness import WAIT_S, until

HERE = Address("127.0.0.1", 7000)
KEY = Key("the-secret-of-this-cluster")


class Follower:
    """One worker, and the member that guides it."""

    def __init__(self, group: "Followers", number: int, migrations: int) -> None:
        self.group, path = group, group.folder / f"{number}.sock"
        self.member = Guided(path, lambda job: asyncio.sleep(0, b""))
        me = Joining(f"node{number}", HERE, ("gateway",), "", number, migrations)
        line = self.line = NodeLine(group.path, me, Guide(path, me.name, KEY), MemoryBus(), Tasks())
        self.world = group.make_world(line.log, line.bus, line, line.tasks)
        self.gateway = Gateway(self.world, scale=1000.0)
        self.gateway.person_left, line.revoke = line.leave, self.world.tokens.learn
        line.moves = Moves(self.gateway, number, line)

    async def start(self) -> Self:
        """Connect to the owner."""
        line, stack = self.line, self.group.stack
        await self.member.open()
        stack.callback(self.member.close)
        stack.push_async_callback(until, lambda: not self.member.loads)
        stack.push_async_callback(line.tasks.close)
        stack.push_async_callback(line.close)
        line.tasks.start(line.guide.run(), name="guide")
        self.member.tell(View(HERE, self.group.epoch))
        await line.connect()
        line.follow(Copies(self.world, self.gateway, line, voice_s=0.0).compare)
        return self

    async def cut(self) -> None:
        """Cut the worker off."""
        self.member.tell(View(HERE, self.group.epoch, cut_off=True))
        await until(lambda: self.line.apart.is_set() and not self.line._level.is_set())

    async def mend(self) -> None:
        """Let the worker find the present owner, and wait until its clients have all events."""
        self.member.tell(View(HERE, self.group.epoch))

        def has_all() -> bool:
            feed = self.group.feed
            for wire in feed.wires:
                feed.tell_position(wire)
            return self.line._position == feed.position

        await until(has_all)
        await until(lambda: not any(each.unsent for each in self.gateway.sessions.values()))

    async def confirmed(self) -> None:
        """Wait until the worker has compared everything with the present owner."""
        await self.mend()
        await self.line.caught_up()
        await self.line.tasks.wait("copies")
        await self.mend()

    async def connect(self, user_id: int) -> Client:
        """Return a client of a person that the owner shows as online."""
        client = Client(self.gateway)
        client.say((2, {"token": f"token{user_id}", "properties": {}}))
        await told(client, "PRESENCE_UPDATE")
        return client


class Followers:
    """The stores of `inside`, one owner after the other, and workers that `stack` closes."""

    def __init__(self, inside: Inside, folder: Path, stack: AsyncExitStack) -> None:
        self.inside, self.folder, self.stack = inside, folder, stack
        self.path = folder / "owner.sock"
        self.epoch = 0
        self._owning = AsyncExitStack()
        stack.push_async_callback(self._owning.aclose)

    def make_world(self, log: Any, bus: MemoryBus, placement: Any, tasks: Tasks) -> World:
        """Return the world of one process."""
        shared = ("directory", "blobs", "pictures", "clock", "settings")
        more = {name: getattr(self.inside.world, name) for name in shared}
        ids = IdMaker(self.epoch)
        return World(log=log, bus=bus, placement=placement, ids=ids, tasks=tasks, **more)

    async def next_owner(self, migrations: int = 1) -> None:
        """End the owner, and begin another one. `inside.call` runs there."""
        await self._owning.aclose()
        self.epoch += 1
        self.feed, tasks = Feed(self.epoch), Tasks()
        log = LmdbLog(self.folder / "log", map_size_bytes=1 << 26, reserve_bytes=0, sync=False)
        world = self.world = self.make_world(log, self.feed, Alone(), tasks)
        self.inside.worlds.append(world)
        owner = self.owner = ClusterOwner(
            world,
            Gateway(world, scale=1000.0),
            self.path,
            HERE,
            NodeHelpers(Rules(0, b"", b""), lambda: (0, 0)),
            lambda: (),
            migrations=migrations,
            count=lambda who: None,
            metrics=str,
            unready=lambda: None,
        )
        for close in (log.close, tasks.close, owner.close):
            self._owning.push_async_callback(close)
        await owner.open(0)
        owner.begin()

    async def follower(self, number: int = 1, migrations: int = 1) -> Follower:
        """Return a new worker."""
        return await Follower(self, number, migrations).start()

    async def say(self, content: str, to: int = TEXT) -> int:
        """Let Ann write a message at the owner; return its ID."""
        made = await self.inside.call("create_message", ANN, {"content": content}, channel_id=to)
        return id_of(made)


@asynccontextmanager
async def following(inside: Inside, folder: Path) -> AsyncIterator[Followers]:
    """Yield a first owner without workers."""
    async with AsyncExitStack() as stack:
        made = Followers(inside, folder, stack)
        await made.next_owner()
        yield made


def id_of(reply: Any) -> int:
    """Return the ID in the reply of an operation."""
    return int(msgspec.json.decode(msgspec.json.encode(reply))["id"])


async def told(client: Client, name: str) -> Any:
    """Return the next event with this name. Events that have come with it are skipped."""
    found: list[Any] = []
    async with asyncio.timeout(WAIT_S):
        await until(lambda: found.extend(d for t, d in client.take() if t == name) or found)
    return found[0]
