"""Starts the server, serves until the process is told to stop, and shuts down without loss."""

import asyncio
import logging
import os
import resource
import signal
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from datetime import UTC, datetime
from math import inf
from typing import TYPE_CHECKING, TypeVar

from msgspec import Struct

from hearth.actions.all import MODULES
from hearth.actions.messages.emojis import move_pictures
from hearth.actions.people.accounts import make_link
from hearth.actions.people.sessions import write_uses
from hearth.config import Config
from hearth.core.errors import Refused
from hearth.core.operations import Principal
from hearth.edge.loop import run_loop
from hearth.edge.metrics import Metrics
from hearth.edge.tasks import Tasks
from hearth.net.admin import AdminDoor, OperatorCalls
from hearth.net.certificates.challenges import Challenges
from hearth.net.gateway import saved
from hearth.net.gateway.connection import Gateway
from hearth.net.listen import Listener, inherited, sockets
from hearth.net.proxies import Proxies, is_here
from hearth.net.rest.serve import Rest, http_logger
from hearth.net.rest.sockets import Counts, HttpServer
from hearth.net.tls import Certificate
from hearth.net.workers.relay import VOICE_SOCKET
from hearth.server import restart
from hearth.server.backup_schedule import start_backups
from hearth.server.compaction import run_schedule
from hearth.server.crew import OWNER, Worker
from hearth.server.endpoints import open_endpoints
from hearth.server.files import start_move
from hearth.server.gifs import start_gifs
from hearth.server.https import Https, trust_of
from hearth.server.jobs import DAY_S, every, start_consumers, start_jobs
from hearth.server.machine import ThisMachine
from hearth.server.mail import keep_mailing, open_mail
from hearth.server.media_streams import MEDIA_SOCKET, accept_streams
from hearth.server.metrics import count_stores, count_worker
from hearth.server.patience import OWNER_S, entered
from hearth.server.previews import keep_previews
from hearth.server.service_alerts import watch_services
from hearth.server.shelf import check_shelf, keep_counters, restore_sessions, save_sessions
from hearth.server.sso import providers_of
from hearth.server.stored_settings import live_settings
from hearth.server.stores import opened
from hearth.server.voice import open_voice, place_voice
from hearth.server.ways import open_ways
from hearth.store.file_move import DISK
from hearth.store.messages.log import LmdbLog
from hearth.store.share import share_of
from hearth.store.sql.migrate import migrations
from hearth.world.bus import MemoryBus
from hearth.world.limits import Everywhere
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.net.workers.owner import Owner
    from hearth.server.member import Member
    from hearth.server.setup import Setup

T = TypeVar("T")

logger = logging.getLogger(__name__)

OWNER_SOCKET = "workers.sock"
"""Name of the socket in the data directory where other workers reach the owner."""

LINE_BYTES = 16 << 10
"""Maximum length of a request's first line. A search can have 1024 characters of 12 bytes."""

GREET_S = 0.5
"""Time for new connections to send their first request when the server stops."""

NOTICE_S = 2.0
"""Time after SIGTERM in which a worker learns that the whole server stops. Otherwise it ends alone,
and others take over its sessions.
"""

IDLE_S = 5.0
"""A worker that ends alone closes connections that were unused for this time."""

LATE_S = 3.0
"""The same for connections that came last. New ones may have to wait for another worker."""

FINISH_S = 30.0
"""Time for running requests to finish when a worker ends alone."""

DRAIN_S = 8.0
"""Time for running requests to finish when the server stops, or once nobody accepts connections."""

COMMITS_S = 2.0
"""Time for running commits when the server stops. A hung database must not delay other workers."""


async def serve(
    config: Config,
    ready: Callable[[str], None],
    claim: Callable[[str], None] = lambda link: None,
    worker: Worker | None = None,
    *,
    member: "Member | None" = None,
    stop: "Stop | None" = None,
    setup: "Setup | None" = None,
) -> None:
    """Serve until SIGTERM or SIGINT.

    `ready` is called with each address once it accepts connections. `claim` is called with a claim
    link if nobody can log in yet. If this is the owner among several workers, it is `worker`. In a
    cluster, `member` is this node, which owns the server, and `stop` exists already. A new
    server can have a `setup` page.
    """
    stop = stop or Stop(worker)
    metrics = Metrics()
    allow_sockets()
    if (share := share_of(config.server.data)) is not None:
        logger.warning(
            "data directory is on a network share, where data can be lost; move it to a local disk"
            " type=%s path=%s",
            share,
            config.server.data,
        )
    bus, make_owner = _sharing(worker, member)
    async with AsyncExitStack() as stack:
        limit_s = inf if member is None else OWNER_S
        world = await entered(
            stack, lambda: opened(config, metrics, bus=bus, member=member), stop, limit_s
        )
        if world is None:
            return
        live = live_settings(world)
        config, data = live.config, config.server.data
        if member is not None:
            await member.share()
            # Another node may have served since they were saved.
            for path in saved.paths(data):
                path.unlink()
        if member is None and not (worker and worker.others):  # Only at the start of a server.
            await check_shelf(config)
        valkey = keep_counters(config, world, metrics)
        open_mail(config, world)
        world.providers.update(providers_of(config, world.clock))
        gateway = Gateway(world, scale=config.limits.scale)
        live.hooks.append(lambda before, now: gateway.rescale(now.limits.scale))
        count, refusal = Everywhere(world).count, log_refusal(world)
        owner = None
        if worker is not None and make_owner is not None:
            owner = make_owner(
                world,
                gateway,
                data / OWNER_SOCKET,
                migrations=len(migrations()),
                count=count,
                metrics=metrics.text,
                unready=refusal,
            )
            await owner.open(worker.others if member is None else 0)
        # Other workers have saved sessions too if the whole server stopped.
        await restore_sessions(config, gateway, None if owner is None else owner.find)
        if member is not None:
            place_voice(config, world, member.name)
            await member.waiting.restore(gateway)  # Before jobs, whose events they need.
        await move_pictures(world)
        whole = Whole(
            count, at_once(refusal), at_once(metrics.text) if owner is None else owner.report
        )
        rest, http = doors(config, world, gateway, metrics, whole, worker)
        rest.setup = None if setup is None else setup.answer
        count_worker(metrics, world, gateway, http, worker)
        count_stores(metrics, world, rest)
        ways = open_ways(config, world)
        machine = world.machine = ThisMachine(live, world, whole.report)
        operate = OperatorCalls(world)
        admin = AdminDoor(operate, data / "admin.sock")
        if member is None:
            await admin.open()
        else:
            member.admin.here = operate
        consumers = start_consumers(world)
        assert world.compactor is not None
        compacting = run_schedule(config, world.compactor.run)
        consumers.append(world.tasks.start(compacting, name="compaction"))
        watching = watch_services(world, valkey, has_bucket=config.storage.files != DISK)
        consumers.append(world.tasks.start(watching, name="services"))
        start_jobs(world, gateway, http, gateway.uses if owner is None else owner.uses)
        keep_mailing(live, world)
        start_move(config, world)  # Before backups, which wait for it.
        start_backups(live, world, metrics)
        keep_previews(live, world)
        start_gifs(world)
        open_endpoints(config, world, stack)
        certificate = certificate_of(config, world.tasks)
        # An owner leaves clients to the other workers. Before they start, it shows the setup page,
        # and answers the authority that tests the server for its first certificate.
        is_alone = worker is None or setup is not None
        is_tested = worker is not None and not worker.others and bool(config.tls.names)
        listeners = await listen(config, http, certificate, worker, opens=is_alone)
        for listener in listeners if is_tested and not is_alone else ():
            if listener.certificate is not None:
                await listener.open()
        world.settings.origin = config.http.public_url or (member or listeners[0]).url
        https = Https(config, rest, http, member and member.tls)
        stack.push_async_callback(https.close)
        # The owner of a cluster has no listeners, and Unix sockets have no TLS.
        is_used = member is not None or any(each.certificate for each in listeners)
        await https.open(certificate if is_used else None)
        machine.https = https
        if (renewer := https.renewer) is not None:
            live.hooks.append(lambda before, now: renewer.follow(now))
        places = [each.place for each in listeners if each.place]
        world.settings.listening = [each.url for each in listeners]
        voice = None
        if member is None:
            voice = open_voice(config, world, gateway, rest, http, metrics, places)
        if owner is not None:
            if rest.voice is not None:
                await owner.accept_voice(data / VOICE_SOCKET, rest.voice)
                world.tasks.start(accept_streams(data / MEDIA_SOCKET, http), name="streams")
            owner.begin()
        if setup is not None:
            await setup.open(rest, https, listeners, stop.reopen)
        await https.settle(stop)
        link = await _first_claim(world)
        if link is not None:
            claim(link)
        for listener in listeners:
            ready(listener.url)
        if worker is not None and setup is None:  # Other workers wait for the end of the setup.
            for listener in listeners:
                listener.close()
            listeners, rest.leaving = [], True
            gateway.turn_all_away()
            worker.close_sockets()
            worker.up()
        logger.info(
            "ready listeners=%d subjects=%d pid=%d", len(listeners), len(MODULES), os.getpid()
        )

        await stop.wait()
        if member is not None:
            await write_uses(world)  # If all nodes stop, the lease can end first.
            await member.retire(whole=not stop.alone)
        if owner is not None and not stop.alone:
            owner.stop()
        logger.info("draining connections=%d", len(gateway.connections))
        await finish_requests(http, rest, listeners, stop)
        if owner is not None:
            if not stop.alone:
                owner.stop()
            await owner.hear_out()
        if member is None:
            await admin.close()
        else:
            member.admin.here = None
        if voice is not None:
            await voice.close()
        await gateway.close()
        # Consumers read the message log. They continue at the next start where they stop now.
        for consumer in consumers:
            consumer.cancel()
        await asyncio.wait(consumers)
        await ways.close()
        await machine.close()
        if world.backup_schedule is not None:
            await world.backup_schedule.close()
        if world.backups is not None:
            await world.backups.close()
        await operate.close()
        # Closing the log delivers the last events, which belong to the sessions that are saved.
        await world.log.close()
        await world.end_commits(COMMITS_S)
        if owner is not None:
            await owner.close()
        if member is None:
            await save_sessions(config, gateway, 0)
        else:
            await member.waiting.save(gateway)


def _sharing(
    worker: Worker | None, member: "Member | None"
) -> "tuple[MemoryBus, Callable[..., Owner] | None]":
    """Return the bus of this process, and the maker of its side for other workers."""
    if worker is None:
        return MemoryBus(), None
    if member is not None:
        return member.feed(), member.owner
    from hearth.net.workers.owner import Owner, OwnerBus  # One process needs none of its modules.

    return OwnerBus(), Owner


class Stop(asyncio.Event):
    """Set when this process must stop.

    The launcher sends SIGINT to all workers when the whole server stops, as a terminal does. After
    SIGHUP, this worker ends alone. SIGTERM can mean both, because some systems send it to all
    processes. The workers of a cluster end `always_alone`: those of other nodes continue.
    """

    def __init__(self, worker: Worker | None, *, always_alone: bool = False) -> None:
        super().__init__()
        self.whole = asyncio.Event()
        """Set when the whole server stops."""
        self.again = False
        """Whether this process opens the server again after it has stopped."""
        self.replaced = always_alone
        """Whether another worker accepts the connections of this one."""
        self._place = None if worker is None else worker.place
        self._loop = asyncio.get_running_loop()
        self._loop.add_signal_handler(
            signal.SIGINT, self._stop_soon if always_alone else self._stop
        )
        self._loop.add_signal_handler(signal.SIGTERM, self._stop if worker is None else self._hear)
        restart.listen(self, self._stop, is_worker=worker is not None)
        if worker is not None:
            self._loop.add_signal_handler(signal.SIGHUP, self._leave)
            # The launcher blocks all signals, and the owner inherits that.
            signal.pthread_sigmask(signal.SIG_SETMASK, ())

    @property
    def alone(self) -> bool:
        """Whether the other workers continue."""
        return not self.whole.is_set()

    def reopen(self) -> None:
        """Stop the server so that it can open again, unless a signal ends the process."""
        if not self.is_set():
            self._stop()
            self.again = True

    def _stop(self) -> None:
        restart.cancel()
        self.again = False
        self.whole.set()
        self.set()

    def _stop_soon(self) -> None:
        self._loop.call_later(DRAIN_S, self.whole.set)
        self.set()

    def _leave(self) -> None:
        # The owner must end before its successor can start.
        self.replaced = self._place != OWNER
        self.set()

    def _hear(self) -> None:
        self._loop.call_later(NOTICE_S, self.set)


def run(main: Callable[[], Awaitable[None]]) -> None:
    """Run `main` on uvloop."""
    run_loop(_await(main))


async def _await(main: Callable[[], Awaitable[None]]) -> None:
    await main()


def allow_sockets() -> None:
    """Raise the limit of open sockets to what the system allows. Shells often set it to 1,024."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    except (OSError, ValueError) as error:
        logger.info("open files not raised reason=%s", error)


async def _first_claim(world: World) -> str | None:
    """Return a new claim link if nobody can log in and no earlier link is still valid."""
    if await world.directory.has_people():
        return None
    known = await world.directory.links("claim")
    if any(link.expires_at_ms > world.wall_ms() for link in known):
        return None
    try:
        return await make_link(world, "claim")
    except Refused:
        return None  # The disk is full. The server starts nevertheless, and reports this itself.


class Whole(Struct, frozen=True):
    """Facts about the whole server, which every worker can tell."""

    count: Callable[[Principal], None]
    """Counts the request of a user against the limit over all operations."""
    unready: Callable[[], Awaitable[str | None]]
    """Returns why the server should get no requests now."""
    report: Callable[[], Awaitable[str]]
    """Returns the metrics."""


def at_once(value: Callable[[], T]) -> Callable[[], Awaitable[T]]:
    """Return a coroutine function for a function that need not wait."""

    async def result() -> T:
        return value()

    return result


def log_refusal(world: World) -> Callable[[], str | None]:
    """Return the function that tells why the message log takes no messages now."""
    log = world.log
    return log.refusal if isinstance(log, LmdbLog) else lambda: None


def doors(
    config: Config,
    world: World,
    gateway: Gateway,
    metrics: Metrics,
    whole: Whole,
    worker: Worker | None,
) -> tuple[Rest, HttpServer]:
    """Return the HTTP API, and the server that gives it requests."""
    http = config.http
    proxies = Proxies(http.trusted_proxies)
    requests = None if worker is None else worker.requests
    sessions = None if worker is None else worker.sessions

    def unlimited(address: str) -> bool:
        return is_here(address) or proxies.trusts(address)

    rest = Rest(
        world,
        gateway,
        public_url=http.public_url,
        count=whole.count,
        proxies=proxies,
        counts=Counts(http.connections_per_address, unlimited, sessions),
        metrics=metrics,
        report=whole.report,
        unready=whole.unready,
        metrics_token=config.metrics.token,
        # Reading the web client would delay each takeover in a cluster.
        has_clients=config.cluster.address is None or not world.alone,
    )
    rest.trust = trust_of(config)
    server = HttpServer(
        rest.handle,
        counts=Counts(http.connections_per_address, unlimited, requests),
        head_timeout_s=http.head_timeout_s,
        body_rate_bytes=http.body_rate_bytes,
        request_factory=rest.request,
        max_line_size=LINE_BYTES,
        logger=http_logger,
    )
    server.upgrade, server.take = rest.upgrade, rest.take
    return rest, server


def certificate_of(config: Config, tasks: Tasks) -> Certificate | None:
    """Return the certificate of the settings, which `tasks` keep current. Raises BadCertificate."""
    if config.tls.certificate is None or config.tls.key is None:
        return None
    challenges = Challenges(config.server.data) if config.tls.names else None
    certificate = Certificate(config.tls.certificate, config.tls.key, challenges)
    certificate.warn(datetime.now(UTC))
    tasks.start(every(1.0, certificate.refresh), name="certificate")
    tasks.start(every(DAY_S, lambda: certificate.warn(datetime.now(UTC))), name="certificate-end")
    return certificate


async def listen(
    config: Config,
    http: HttpServer,
    tls: Certificate | None,
    worker: Worker | None,
    *,
    opens: bool = True,
) -> list[Listener]:
    """Accept connections, with TLS if there is a certificate. Without `opens`, they only wait."""
    # The launcher of several workers keeps their sockets open, as systemd does.
    passed = inherited() if worker is None else worker.sockets
    opened = sockets(config.http.listen, passed) if worker is None else worker.sockets
    listeners = [Listener(http, sock, tls, ours=sock not in passed) for sock in opened]
    for listener in listeners:
        if opens:
            await listener.open()
        else:
            listener.queue()
    return listeners


async def finish_requests(
    http: HttpServer, rest: Rest, listeners: Sequence[Listener], stop: Stop
) -> None:
    """Answer all requests that clients have sent, and accept no more connections.

    Each response tells its client to connect again. If only this worker ends, it takes the time to
    wait for the next request of each connection. HTTP/1.1 has no other way to end a connection
    without the risk that the client is just sending a request.
    """
    rest.leaving = True
    if not stop.replaced:
        # Nobody else accepts connections on these sockets, so they stay open for now.
        await http.empty(IDLE_S, FINISH_S, stop.whole)
    for listener in listeners:
        listener.close()
    await _hear_out(http, listeners)
    if stop.replaced:
        await http.empty(IDLE_S, FINISH_S, stop.whole)
    else:
        # Long requests had their time already, and new connections wait for the successor now.
        await http.empty(LATE_S, DRAIN_S, stop.whole)
    await http.empty(0.0, GREET_S)
    rest.closing = True
    http.pre_shutdown()
    await http.shutdown(DRAIN_S / 4)


async def _hear_out(http: HttpServer, listeners: Sequence[Listener]) -> None:
    """Let new connections send their request.

    If another process keeps the socket open during a restart, clients then notice nothing.
    """
    for listener in listeners:
        await listener.settle(GREET_S)
    # The event loop reports the last connection one step later, and its request after another one.
    calm = 0
    for _ in range(int(GREET_S / 0.02)):
        await asyncio.sleep(0.02)
        calm = 0 if http.fresh else calm + 1
        if calm == 2:
            break
