"""This process as a node of a cluster: it joins the others, and waits until it owns the server.

Gossip and leases run on a thread with an event loop of their own, so that a busy server keeps its
lease. If the lease is lost, the process ends at once.
"""

import asyncio
import logging
import os
import socket
from collections.abc import Coroutine, Sequence
from contextlib import suppress
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

import msgspec

from hearth.config import Config
from hearth.config.sections import Cluster
from hearth.core.cluster.leases import SILENT_S
from hearth.core.cluster.nodes import Address, Node, Report, State
from hearth.core.cluster.status import STATUS_SOCKET, Status, Work
from hearth.core.ports.failures import Unavailable, Unusable
from hearth.edge.tasks import Tasks
from hearth.net.admin import AdminDoor
from hearth.net.cluster.admin import Admin
from hearth.net.cluster.feed import Feed
from hearth.net.cluster.guide import GUIDE_SOCKET, Guided, View
from hearth.net.cluster.key import SKEW_S, Key
from hearth.net.cluster.node import CannotJoin, LocalNode, now
from hearth.net.cluster.owner import SERVICE, ClusterOwner
from hearth.net.cluster.ownership import Owner, Ownership
from hearth.net.cluster.services import Services
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.relay import VOICE_SERVICE, VOICE_SOCKET, Bridge, listen, remove
from hearth.server.crew import HAND_OVER_S
from hearth.server.engines import check_engines
from hearth.server.health import Watch
from hearth.server.jobs import every
from hearth.server.node_jobs import open_helpers
from hearth.server.patience import patiently
from hearth.server.standby import Standby
from hearth.server.status import WORK, Telling, ahead_of, status_of
from hearth.server.upgrades import expire_daily
from hearth.server.waiting_sessions import WaitingSessions
from hearth.store.addresses import Addresses
from hearth.store.identity import Identity, adopt, identity_of
from hearth.store.lock import lock
from hearth.store.message_place import follow_messages
from hearth.store.sql.postgres_claim import Owned
from hearth.store.sql.postgres_places import PostgresPlaces
from hearth.store.upgrades.snapshot import require_no_rollback
from hearth.store.whole import ELSEWHERE, has_data
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.server.node_tls import NodeTls
    from hearth.store.cassandra.following import Follower

T = TypeVar("T")

logger = logging.getLogger(__name__)

SLOT, SLOTS = 0, 1
"""One node owns all homes."""

LOST = 75
"""Exit code of a node that must start again, because another one may own the server now."""

CLOCK_S = SKEW_S / 3
"""Maximum difference between the clocks of a node and of the database."""

NEWS_S = 2.0
"""Time in which gossip tells that other nodes stop too."""

LAST_VOTE_S = 20.0
"""Maximum time for which a node that stops waits for an owner that stops too."""

LOOK_S = 0.1
"""Interval at which the view of the workers is renewed."""


class Member:
    """This node, whose workers listen at `url`. Create it on the event loop of the server."""

    def __init__(self, config: Config, url: str) -> None:
        cluster = config.cluster
        assert cluster.address is not None
        assert cluster.key is not None
        self._config, self.url = config, url
        self._data = config.server.data
        self._addresses = Addresses(self._data, config.storage)
        self.name = name_of(cluster)
        self._address = address_of(cluster.address)
        self._seeds = [address_of(each) for each in cluster.nodes] or [self._address]
        self._loop = asyncio.new_event_loop()
        self._server_loop = asyncio.get_running_loop()
        self.key = Key(cluster.key)
        self._node: LocalNode | None = None
        self._places: PostgresPlaces | None = None
        self._ownership: Ownership | None = None
        self._status: asyncio.Server | None = None
        self._taken: asyncio.Future[Owned] | None = None
        self.owned: Owned | None = None
        """The slot, once this node owns it."""
        self._follower: Follower | None = None
        self._standby = Tasks()
        self._index: Standby | None = None
        self.watch = Watch(
            self._data, config.storage.reserve_bytes, willing="jobs" in cluster.roles
        )
        self._watching: list[asyncio.Task[None]] = []
        self._lock = -1
        self.services = Services(self.name, self.key)
        """The services for other nodes."""
        self.services.expect(SERVICE)
        self.services.answer(WORK, self._work)
        self.services.offer(VOICE_SERVICE, lambda node: Bridge(self._data / VOICE_SOCKET))
        self.admin = Admin(self.services, lambda: self._other_owner)
        self._admin_door: AdminDoor | None = None
        self._other_owner: Node | None = None
        self._owner: ClusterOwner | None = None
        self._guided = Guided(self._data / GUIDE_SOCKET, self._search)
        self._prepared = False
        """Whether the data directory belongs to the server."""
        self._too_late = False
        """Whether another node has begun to create the server. Only that node can finish."""
        self._newest = 0, 0.0
        """The ID of the node that started last, and when this one heard of it."""
        self._lease_by = 0.0
        """When a node that has just joined should have its first lease."""
        self._unharmed: set[Address] = set()
        """The other nodes that have not failed. The server's thread reads this."""
        self.waiting = WaitingSessions(config, self)
        self.tls: NodeTls | None = None
        if config.tls.names:
            from hearth.server import node_tls  # Only servers with names need its modules.

            self.tls = node_tls.NodeTls(config, self)

    async def join(self, *, again: bool) -> None:
        """Become a member. Raises `Unusable`, which names the setting to change, and OSError.

        `again` says that the workers of this node run already.
        """
        self._lock = lock(self._data)
        require_no_rollback(self._data)
        Thread(target=self._loop.run_forever, name="cluster", daemon=True).start()
        await self._there(self._join(again))
        try:
            await self.services.open(self._address)
        except OSError as error:
            raise OSError(error.errno, error.strerror, self._config.cluster.address) from None
        self._admin_door = AdminDoor(self.admin.answer, self._data / "admin.sock")
        await self._admin_door.open()
        if self.tls is not None:
            await self.tls.open()
        self._standby.start(expire_daily(self._config), name="updates")
        if not self.watch.willing:
            return
        storage = self._config.storage
        assert storage.messages is not None
        # With a current copy, this node can take over within a second.
        self._follower = follow_messages(self._data, storage.messages, storage.map_size_bytes)
        self.watch.follower = self._follower
        self._index = Standby(self._config, self._follower.confirmed, self._follower.compact)
        self._standby.start(self._index.run(), name="standby")

    async def own(self) -> None:
        """Wait until this node owns the server, and prepare the data directory."""
        assert self._taken is not None
        owned = await self._there(_result(self._taken))
        await self._stop_following()
        await self._there(self._prepare())
        if self.tls is not None:
            await self.tls.own()
        self.owned = owned
        logger.info("this node is the owner now epoch=%d", owned.epoch)

    def holds(self) -> bool:
        """Return whether the lease of this node is valid. Every thread may ask."""
        lease = None if self._node is None else self._node.lease
        return lease is not None and lease.holds(now(), SLOT)

    def feed(self) -> Feed:
        """Return the bus of this node, which is the owner."""
        assert self.owned is not None
        return Feed(self.owned.epoch)

    def owner(self, world: World, gateway: Gateway, path: Path, **more: Any) -> ClusterOwner:
        """Return the owner that the workers of all nodes reach from now on."""
        helpers, at = open_helpers(world), self._address
        owner = ClusterOwner(world, gateway, path, at, helpers, lambda: self._unharmed, **more)
        self._owner = owner
        self.services.offer(SERVICE, lambda node: owner.accept())
        return owner

    async def retire(self, *, whole: bool) -> None:
        """Take no slot any more, and wait until nobody needs this process.

        If the `whole` node stops, its workers end first. A node that has just started does not vote
        yet, so the others could lose their majority. If all nodes stop, the owner needs its lease
        until it has saved their sessions.
        """
        self.watch.willing = False
        latest, heard_at = now() + HAND_OVER_S, now() + NEWS_S
        while whole and self._guided.loads and now() < latest:  # noqa: ASYNC110
            await asyncio.sleep(LOOK_S)
        await asyncio.sleep(max(0.0, self._newest[1] + SILENT_S - now()))
        latest = now() + LAST_VOTE_S
        while whole and self._other_owner is not None and now() < latest:
            if now() > heard_at and await self._there(self._has_spare()):
                break
            await asyncio.sleep(LOOK_S)

    async def share(self) -> None:
        """Let other nodes use the same stores. Call this once they are open."""
        await self._there(self._share())

    async def others(self) -> list[Address]:
        """Return the addresses of the other nodes that run."""

        async def look() -> list[Address]:
            assert self._node is not None
            assert self._node.gossip is not None
            return [*{each.address for each in self._node.gossip.running} - {self._address}]

        return await self._there(look())

    async def serving(self) -> None:
        """Wait until a worker of this node serves clients."""
        while all(each.lag_s is None for each in [*self._guided.loads.values()]):  # noqa: ASYNC110
            await asyncio.sleep(LOOK_S)

    async def note(self, name: str) -> bytes:
        """Return what an owner has noted for all nodes, or nothing. Raises `Unavailable`."""
        assert self._places is not None
        return await self._there(self._places.note(name))

    async def keep_note(self, name: str, content: bytes) -> None:
        """Replace a note. This node is the owner. Raises `Unavailable`."""
        assert self._places is not None
        assert self.owned is not None
        await self._there(self._places.keep_note(name, content, self.owned))

    async def close(self) -> None:
        """Let another node take over at once. The stores are closed already."""
        self.services.close()
        if self.tls is not None:
            await self.tls.close()
        if self._admin_door is not None:
            await self._admin_door.close()
        await self._stop_following()
        if self._ownership is not None:
            await self._there(self._leave())
        self._loop.call_soon_threadsafe(self._loop.stop)
        if self._lock >= 0:
            os.close(self._lock)

    def _may_take(self) -> bool:
        """Return False while another node could serve people better than this one.

        A node that loads messages cannot serve at all. That can take an hour.
        """
        assert self._node is not None
        assert self._node.gossip is not None
        if self.watch.newer or (self._too_late and not self._prepared):
            return False
        if not self.watch.willing or (self._follower is not None and self._follower.is_loading):
            return False
        return not self.watch.reason or not self._node.gossip.has_spare

    async def _stop_following(self) -> None:
        await self._standby.close()
        follower, self._follower = self._follower, None
        self.watch.follower = None
        if follower is not None:
            await asyncio.to_thread(follower.close)

    async def _work(self, question: bytes) -> bytes:
        cluster, loads = self._config.cluster, [*self._guided.loads.values()]
        lags = [each.lag_s for each in loads if each.lag_s is not None]
        lag_s = round(max(lags), 4) if lags and len(lags) == len(loads) else None
        copy_s = None if self._follower is None else self._follower.lag_s
        sessions = sum(each.sessions for each in loads)
        copy_s, counters = copy_s and round(copy_s, 2), self._config.storage.counters is not None
        rules = next((each.rules for each in loads if each.rules), None)
        work = Work(cluster.roles, cluster.region, sessions, lag_s, copy_s, counters, rules)
        return msgspec.msgpack.encode(work)

    async def _there(self, work: Coroutine[Any, Any, T]) -> T:
        """Run `work` on the thread of the cluster."""
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    # The thread of the cluster

    async def _search(self, job: bytes) -> bytes:
        """Answer a job for the search index, which belongs to the event loop of the server."""
        if self._index is None:
            return b""
        answer = asyncio.run_coroutine_threadsafe(self._index.answer(job), self._server_loop)
        return await asyncio.wrap_future(answer)

    async def _join(self, again: bool) -> None:
        storage = self._config.storage
        assert storage.metadata is not None
        places = self._places = await self._open_places(storage.metadata)
        try:
            check_clock(await ahead_of(places))
            await self.watch.compare_version(places)
            if not again:  # Running workers keep their clients until this node is updated.
                check_version(self.watch.newer)
                await check_engines(self._config, await self._identity(places))
            # A takeover would be too late to refuse a foreign directory.
            if not await self._prepare() and not has_data(self._data):
                await self._check_new(places)
            await asyncio.to_thread(self._addresses.keep, "metadata")
            node = self._node = LocalNode(self.name, self.key, heard=self._heard, ousted=self._end)
            await node.join(self._address, self._seeds)
            # A node that cannot join must never be the only voter.
            await places.begin(self._address)
            self._taken = self._loop.create_future()
            tasks = Tasks()
            self._lease_by = now() + 2 * SILENT_S
            ownership = self._ownership = Ownership(
                node, places, tasks, self._changed, ready=self._may_take
            )
            await ownership.open()
            self._watching = [
                tasks.start(self._leave_if_worse(), name="health"),
                tasks.start(self.watch.follow_version(places), name="version"),
                tasks.start(self._prepare_later(), name="identity"),
                tasks.start(every(LOOK_S, self._guide), name="guide"),
            ]
        except CannotJoin as error:
            raise Unusable(f"This node cannot join the cluster. {error}") from None
        except Unavailable as error:
            raise Unusable(str(error)) from error
        except OSError as error:
            raise OSError(error.errno, error.strerror, self._config.cluster.address) from None
        await self._guided.open()
        self._status = await listen(self._data / STATUS_SOCKET, lambda: Telling(self._tell))

    async def _open_places(self, database: str) -> PostgresPlaces:
        """Connect to the database. Wait for one that was used before at this address."""

        async def connect() -> PostgresPlaces:
            with self._addresses.checked():
                return await PostgresPlaces.open(database, SLOTS)

        return await (patiently(connect) if has_data(self._data) else connect())

    async def _check_new(self, places: PostgresPlaces) -> None:
        """Refuse to replace a server whose data directory is on another machine.

        If a node has become the owner, it will share the server in a moment. This node then waits.
        """
        self._too_late = await places.has_server()
        if self._too_late and not await places.had_owner():
            raise Unusable(
                "The database has a server that is no cluster yet. Start Hearth first on the"
                " machine whose data directory belongs to it, with the same section [cluster]."
            )
        if self._too_late:
            logger.info("no data here, waiting for the node that has the server's data directory")

    async def _identity(self, places: PostgresPlaces) -> Identity | None:
        """Return what the nodes share. Raises `Unusable` if they have another key."""
        plain = self.key.unseal(await places.shared(self.key.seal(b"")))
        if plain is None:
            raise Unusable(
                "key in section [cluster] differs from the key of the other nodes. Set the same key"
                " on all machines."
            )
        return msgspec.msgpack.decode(plain, type=Identity) if plain else None

    async def _prepare(self) -> bool:
        """Let the data directory belong to this server. Return False if there is none yet."""
        assert self._places is not None
        identity = await self._identity(self._places)
        if identity is not None:
            adopt(self._data, identity, self._config.storage.files)
            self._prepared = True
        return identity is not None

    async def _prepare_later(self) -> None:
        """Wait until the first owner has created the server."""
        assert self._places is not None
        while not self._prepared:
            await asyncio.sleep(2 * LOOK_S)
            try:
                if not await self._prepare() and not (self._data / ELSEWHERE).exists():
                    self._too_late = await self._places.has_server()
            except Unavailable:
                continue
            except Unusable as error:
                self._end(str(error))

    async def _share(self) -> None:
        assert self._places is not None
        identity = identity_of(self._data)
        if identity is not None and identity != await self._identity(self._places):
            await self._places.share(self.key.seal(msgspec.msgpack.encode(identity)))

    async def _has_spare(self) -> bool:
        """Return whether any other node works and is not stopping. The owner counts too."""
        assert self._node is not None
        assert self._node.gossip is not None
        return self._node.gossip.has_spare

    async def _leave(self) -> None:
        assert self._ownership is not None
        assert self._node is not None
        assert self._places is not None
        self._taken = None
        for task in self._watching:
            task.cancel()
        self._guided.close()
        await self._ownership.close()
        self._node.leave()
        if self._status is not None:
            self._status.close()
            remove(self._data / STATUS_SOCKET)
        await self._places.close()

    async def _leave_if_worse(self) -> None:
        """Start again once another node should serve people instead of this one."""
        assert self._ownership is not None
        assert self._node is not None
        reason = await self.watch.run(self._node, self._ownership, SLOT)
        self._taken = None
        # Nothing is acknowledged from here on, so the next owner need not wait.
        await self._ownership.close()
        self._node.leave()
        self._lose(reason)

    def _changed(self, owner: Owner) -> None:
        taken = self._taken
        if taken is None:  # This node ends.
            return
        self._guide()
        if owner.here and not taken.done():
            taken.set_result(Owned(owner.slot, owner.epoch))
        elif taken.done() and not owner.here:
            self._lose("its lease is over")

    def _guide(self) -> None:
        """Tell the workers of this node where the owner is, and whether they are cut off."""
        node = self._node
        assert node is not None
        assert node.lease is not None
        assert node.gossip is not None
        assert self._ownership is not None
        owner = self._ownership.owners.get(SLOT)
        if owner is None:
            return
        if valid := node.lease.is_valid(now()):
            self._lease_by = 0.0
        at = owner.address if self._prepared else None
        cut_off = not valid and now() > self._lease_by
        in_doubt = valid and node.lease.is_late(now())
        self._guided.tell(View(at, owner.epoch, cut_off, searches=True, in_doubt=in_doubt))
        found = (each for each in node.gossip.running if each.address == at and not owner.here)
        self._other_owner = next(found, None)
        self._unharmed = node.gossip.unharmed

    def _heard(self, report: Report) -> None:
        if report.node.id > self._newest[0]:
            self._newest = report.node.id, now()
        if report.state is not State.DEAD or self._owner is None:
            return
        assert self._node is not None
        assert self._node.gossip is not None
        # If only its member has started again, the workers of a node go on.
        if all(each.address != report.node.address for each in self._node.gossip.running):
            with suppress(RuntimeError):  # The server has just ended.
                self._server_loop.call_soon_threadsafe(self._owner.cut, report.node.address)

    def _lose(self, reason: str) -> NoReturn:
        logger.error("this node starts again reason=%s", reason)
        os._exit(LOST)

    def _end(self, reason: str) -> None:
        logger.error("this node ends reason=%s", reason)
        os._exit(1)

    async def _tell(self) -> Status:
        assert self._node is not None
        assert self._places is not None
        assert self._ownership is not None
        owner = self._ownership.owners.get(SLOT)
        return await status_of(self._node, owner, self._places, self.services, self.watch)


async def _result(future: asyncio.Future[T]) -> T:
    """Wait for a future that stays if this is cancelled."""
    return await asyncio.shield(future)


def name_of(cluster: Cluster) -> str:
    """Return the name of this node."""
    return cluster.name or socket.gethostname()


def address_of(text: str) -> Address:
    """Return an address such as `10.0.0.1:7000` or `[fd00::1]:7000`."""
    host, _, port = text.rpartition(":")
    return Address(host.removeprefix("[").removesuffix("]"), int(port))


def check_version(newer: Sequence[str]) -> None:
    """Raise `Unusable` if the database has migrations that this version lacks."""
    if newer:
        raise Unusable(
            f"The database was changed by a newer version of Hearth ({', '.join(newer)})."
            " Install the version of the other nodes on this machine."
        )


def check_clock(ahead_s: float) -> None:
    """Raise `Unusable` if the clock of this machine is wrong. Nodes ignore those with old times."""
    if abs(ahead_s) > CLOCK_S:
        side = "ahead of" if ahead_s > 0 else "behind"
        raise Unusable(
            f"The clock of this machine is {abs(ahead_s):.0f} s {side} the clock of the database."
            " Set both clocks, for example with `timedatectl set-ntp true`."
        )
