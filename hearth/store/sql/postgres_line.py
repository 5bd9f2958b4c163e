"""A connection to PostgreSQL that comes back after a failure, and never waits without a limit."""

import logging
import select
import threading
import time
from collections.abc import Callable, Generator
from contextlib import closing, suppress
from itertools import cycle
from math import inf
from typing import Any

import psycopg
from psycopg import errors
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from psycopg.types.numeric import Int8Dumper, IntLoader

from hearth.core.ports.failures import Unavailable, Unusable
from hearth.core.retry import Failure
from hearth.store.sql.postgres_errors import classify

logger = logging.getLogger(__name__)

STATEMENT_S = 30.0
"""Seconds after which the server ends a statement. Migrations and copies have no such limit."""

SILENCE_S = 35.0
"""Seconds after which a server that does not answer a statement counts as lost."""

LONG_S = 6 * 3_600.0
"""The same for migrations and copies."""

CONNECT_S = 3
"""Seconds for connecting to one host of the address."""

QUIET_S = 1.0
"""Seconds without an answer after which all hosts are probed, if the address has several."""

PROBE_S = 2
"""Seconds for the hosts to answer a probe, and the minimum interval between two probes."""

PATIENCE_S = 1.0
"""Seconds after a loss in which calls wait for the new connection. Later calls fail at once."""

PAUSE_S, LONGEST_PAUSE_S = 0.1, 2.0
"""Seconds between attempts to connect: the first pause, and the last."""

_NOTICES = 100
"""Maximum reads from an idle connection. A server that says more than this is broken."""

RETRY_S = 5
"""Seconds after which clients should repeat a refused call."""

# The system notices within 5 s that the other machine is gone. The server does the same, so that it
# soon gives up the lock of a Hearth whose machine is gone.
_NETWORK: dict[str, Any] = {
    "keepalives_idle": 2,
    "keepalives_interval": 1,
    "keepalives_count": 3,
    "tcp_user_timeout": 5_000,
}

_SESSION = f"""
SET statement_timeout = {int(STATEMENT_S * 1000)};
SET idle_in_transaction_session_timeout = 60000;
SET tcp_keepalives_idle = 5;
SET tcp_keepalives_interval = 2;
SET tcp_keepalives_count = 3;
SET client_min_messages = warning;
SET jit = off;
SELECT set_config('synchronous_commit', 'on', false)
    WHERE current_setting('synchronous_commit') = 'off'
"""

Host = tuple[str, int]
"""A name and a port."""

_primaries: dict[object, Host] = {}
"""The host that this process reached last, for each list of hosts.

A silent host before it would cost each new connection `CONNECT_S`, and a new owner opens several.
"""


_REPLACED = "another host accepts writes now"


Server = tuple[str, str]
"""The timeline of a server, which each promotion raises, and the time of its start."""

_SERVER = """
SELECT CASE WHEN pg_is_in_recovery() THEN ''
    ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
    extract(epoch FROM pg_postmaster_start_time())::text
"""


class Probes:
    """Finds out which servers of a list of hosts accept writes. All connections share the result.

    The kernel of a server that hangs still acknowledges packets, so TCP notices nothing. A server
    is known by the time of its start, because several hosts can lead to the same server. A former
    primary that wakes up accepts writes too, but its timeline is older.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._began_at = -inf
        self._result: tuple[float, frozenset[Server]] = -inf, frozenset()
        """When the last finished probe began, and the servers that accepted writes."""
        self.timeline = ""
        """The newest timeline that this process has used."""

    def start(self, parameters: dict[str, Any]) -> None:
        """Probe all hosts in the background, unless a probe has just begun."""
        with self._lock:
            now = time.monotonic()
            if now < self._began_at + PROBE_S:
                return
            self._began_at = now
        _in_background(self._probe, parameters, now)

    def is_replaced(self, server: Server, since: float) -> bool:
        """Return whether a probe after `since` missed this server, and found a promoted one."""
        began_at, writing = self._result
        is_missing = began_at > since and server not in writing
        return is_missing and any(timeline > server[0] for timeline, _ in writing)

    def _probe(self, parameters: dict[str, Any], began_at: float) -> None:
        answers: dict[Host, Server] = {}
        own: dict[str, Any] = {
            "connect_timeout": PROBE_S,
            "target_session_attrs": "read-write",
            "application_name": "hearth-probe",
        }

        def ask(host: str, port: str) -> None:
            address = make_conninfo("", **parameters | own | {"host": host, "port": port})
            with suppress(psycopg.Error), closing(Wire.connect(address, autocommit=True)) as wire:
                answers[wire.info.host, wire.info.port] = wire.started(PROBE_S)

        for thread in [_in_background(ask, *each) for each in _hosts_of(parameters)]:
            thread.join(max(0.0, began_at + PROBE_S - time.monotonic()))
        writing = {host: its for host, its in answers.copy().items() if its[0] >= self.timeline}
        listed = _listed(parameters)
        if writing and _primaries.get(listed) not in writing:
            _primaries[listed] = max(writing, key=writing.__getitem__)
        self._result = began_at, frozenset(writing.values())


_probes: dict[object, Probes] = {}
"""The probes of this process, for each list of hosts."""


class Wire(psycopg.Connection[Any]):
    """A connection whose every wait ends after `limit_s`, or once its server is replaced."""

    limit_s = SILENCE_S
    _probes: Probes | None = None

    def wait(self, gen: Any, interval: float = 0.1, timeout: float | None = None) -> Any:
        """Wait as psycopg does, but never without a limit."""
        if self._probes is not None:
            gen = self._watched(gen, self._probes)
        return super().wait(gen, interval, self.limit_s if timeout is None else timeout)

    def watch(self, parameters: dict[str, Any]) -> None:
        """Probe the hosts of `parameters` from now on, whenever this server is silent."""
        self._parameters, self._since = parameters, time.monotonic()
        self._server = self.started(CONNECT_S)
        probes = self._probes = _probes.setdefault(_listed(parameters), Probes())
        probes.timeline = max(probes.timeline, self._server[0])

    def started(self, limit_s: float) -> Server:
        """Return what tells the server apart from others."""
        usual_s, self.limit_s = self.limit_s, limit_s
        ((timeline, started),) = self.execute(_SERVER).fetchall()
        self.limit_s = usual_s
        return timeline, started

    def is_replaced(self) -> bool:
        """Return whether another server accepts writes, and the server of this wire does not."""
        return self._probes is not None and self._probes.is_replaced(self._server, self._since)

    def _watched(self, steps: Generator[Any, Any, Any], probes: Probes) -> Generator[Any, Any, Any]:
        """Run the steps of psycopg, which get a false value after each interval of silence."""
        heard_at = time.monotonic()
        try:
            wanted = next(steps)
            while True:
                if ready := (yield wanted):
                    heard_at = time.monotonic()
                elif self.is_replaced():
                    raise errors._WaitTimeout(_REPLACED)  # pyright: ignore[reportPrivateUsage]
                elif time.monotonic() > heard_at + QUIET_S:
                    probes.start(self._parameters)
                wanted = steps.send(ready)
        except StopIteration as done:
            return done.value

    def be_patient(self, on: bool) -> None:
        """Allow or end long statements."""
        self.limit_s = LONG_S if on else SILENCE_S
        limit_ms = 0 if on else int(STATEMENT_S * 1000)
        self.execute(f"SET statement_timeout = {limit_ms}".encode())


def parsed(address: str, name: str) -> dict[str, Any]:
    """Return the parameters of an address. `name` tells this connection apart at the server.

    Raises `Unusable` with a text that contains no part of the address.
    """
    try:
        given = conninfo_to_dict(address)
    except psycopg.Error:
        given = {"host": "@"}
    if "@" in str(given.get("host", "")):
        raise Unusable(
            "metadata in section [storage] is not a valid address. It must be"
            " postgresql://USER:PASSWORD@HOST/DATABASE. Write special characters in the password as"
            " % and two digits, such as %40 for @."
        )
    defaults: dict[str, Any] = {
        "connect_timeout": CONNECT_S,
        "target_session_attrs": "read-write",
        "gssencmode": "disable",
        **_NETWORK,
    }
    return {**defaults, **given, "application_name": name}


def connect(parameters: dict[str, Any], lost: Host | None = None) -> Wire:
    """Return a new connection. The host `lost` is tried last. Raises the errors of psycopg."""
    listed = _listed(parameters)
    ordered = in_order(parameters, _primaries.get(listed), lost)
    wire = Wire.connect(make_conninfo("", **ordered), autocommit=True)
    try:
        _primaries[listed] = wire.info.host, wire.info.port
        wire.prepare_threshold = 3
        wire.prepared_max = 256
        # One type for all numbers, so that a statement is prepared once.
        wire.adapters.register_dumper(int, Int8Dumper)
        # Sums of numbers with 64 bits are of this type.
        wire.adapters.register_loader("numeric", IntLoader)
        if _hosts_of(parameters):
            wire.watch(parameters)
        wire.execute(_SESSION.encode())
    except BaseException:
        wire.close()
        raise
    return wire


def in_order(parameters: dict[str, Any], first: Host | None, last: Host | None) -> dict[str, Any]:
    """Return parameters that try `first` before the other hosts, and `last` after them."""
    if not (several := _hosts_of(parameters)):
        return parameters

    def rank(listed: tuple[str, str]) -> tuple[bool, bool]:
        def is_this(host: Host | None) -> bool:
            return host is not None and listed in ((host[0], str(host[1])), (host[0], ""))

        return is_this(last), not is_this(first)

    hosts, ports = zip(*sorted(several, key=rank), strict=True)
    return {**parameters, "host": ",".join(hosts), "port": ",".join(ports)}


def _hosts_of(parameters: dict[str, Any]) -> list[tuple[str, str]]:
    """Return the names and ports of an address with several hosts, or else nothing."""
    hosts, ports = (str(parameters.get(name, "")).split(",") for name in ("host", "port"))
    return [] if len(hosts) == 1 or "hostaddr" in parameters else [*zip(hosts, cycle(ports))]


def _listed(parameters: dict[str, Any]) -> object:
    """Return a key for the list of hosts."""
    return parameters.get("host"), parameters.get("port")


def _in_background(work: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, name="sql-probe", daemon=True)
    thread.start()
    return thread


def shares_sessions(wire: Wire, parameters: dict[str, Any]) -> bool:
    """Return whether a pool passes server sessions between its clients."""

    def backend(client: Wire) -> int:
        return client.execute(b"SELECT pg_backend_pid()", prepare=False).fetchall()[0][0]

    own = backend(wire)
    if own == wire.info.backend_pid:
        return False  # Pools announce a made-up process ID.
    address = make_conninfo("", **in_order(parameters, (wire.info.host, wire.info.port), None))
    # A full pool in session mode leaves a second client waiting.
    with suppress(psycopg.Error), closing(Wire.connect(address, autocommit=True)) as other:
        other.limit_s = CONNECT_S
        # This order exposes both ways to reuse sessions: newest first, and round-robin.
        return any((backend(each) == own) != (each is wire) for each in (other, wire, wire) * 3)
    return False


def place_of(parameters: dict[str, Any]) -> str:
    """Return the host and the database of an address for people."""
    host = parameters.get("host") or parameters.get("hostaddr") or "this machine"
    return f"the PostgreSQL database {parameters.get('dbname') or '(default)'} on {host}"


def reason_of(error: BaseException) -> str:
    """Return an error of the server in one line."""
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return (lines[0] if lines else type(error).__name__).rstrip(".")


class Line:
    """A connection for one thread at a time. Another thread restores it after a failure."""

    def __init__(self, parameters: dict[str, Any], prepare: Callable[[Wire], None]) -> None:
        """Connect. `prepare` is called with each new connection, and may refuse it by an error.

        Raises the errors of psycopg and of `prepare`.
        """
        self._parameters = parameters
        self._host: Host | None = None
        self._prepare = prepare
        self._lock = threading.Lock()
        self._back = threading.Event()
        self._closed = threading.Event()
        self._lost_at = 0.0
        self._reason = ""
        self._failure = Failure.TEMPORARY
        self._poll = select.poll()
        self._wire: Wire | None = None
        self._use(self._open())

    def wire(self) -> Wire:
        """Return the connection. Raises `Unavailable` if there is none a second after its loss."""
        wire = self._wire
        if wire is not None:
            if wire.is_replaced():
                self.lose(wire, _REPLACED)
            elif self._has_ended(wire):
                self.lose(wire, "the connection was closed")
            else:
                return wire
        self._back.wait(max(0.0, self._lost_at + PATIENCE_S - time.monotonic()))
        wire = self._wire
        if wire is None:
            raise self.unavailable()
        return wire

    def unavailable(self) -> Unavailable:
        """Return the error for calls without a connection."""
        place = place_of(self._parameters)
        return Unavailable(f"Hearth cannot reach {place}: {self._reason}.", RETRY_S, self._failure)

    def lose(self, wire: Wire, reason: str) -> None:
        """Give up a connection, and start to connect again."""
        with self._lock:
            if self._wire is not wire:
                return
            self._wire = None
            self._lost_at, self._reason = time.monotonic(), reason
            self._failure = Failure.TEMPORARY
            self._back.clear()
        wire.close()
        logger.warning("database lost reason=%s", reason)
        threading.Thread(target=self._return, name="sql-return", daemon=True).start()

    def close(self) -> None:
        """Close the connection, and stop connecting."""
        self._closed.set()
        with self._lock:
            wire, self._wire = self._wire, None
        if wire is not None:
            wire.close()

    def _open(self) -> Wire:
        wire = connect(self._parameters, lost=self._host)
        try:
            # If this host is lost, each connection would otherwise wait for its timeout first.
            self._host = wire.info.host, wire.info.port
            self._prepare(wire)
        except BaseException:
            wire.close()
            raise
        return wire

    def _use(self, wire: Wire) -> None:
        self._poll = select.poll()
        self._poll.register(wire.fileno(), select.POLLIN | select.POLLRDHUP)
        with self._lock:
            if self._closed.is_set():
                wire.close()
                return
            self._wire = wire
        self._back.set()

    def _return(self) -> None:
        """Connect until it works."""
        pause = PAUSE_S
        while not self._closed.is_set():
            try:
                wire = self._open()
            except (psycopg.Error, Unusable) as error:
                if (reason := reason_of(error)) != self._reason:
                    logger.warning("database away reason=%s", reason)
                    self._reason = reason
                temporary = classify(error) is Failure.TEMPORARY
                self._failure = Failure.TEMPORARY if temporary else Failure.OPERATOR
            except Exception:
                logger.exception("database not connected")
            else:
                logger.info("database back s=%.1f", time.monotonic() - self._lost_at)
                self._use(wire)
                return
            self._closed.wait(pause)
            pause = min(2 * pause, LONGEST_PAUSE_S)

    def _has_ended(self, wire: Wire) -> bool:
        """Return whether the server has closed an idle connection, without asking the server."""
        try:
            for _ in range(_NOTICES):
                if not self._poll.poll(0):
                    return wire.closed
                wire.pgconn.consume_input()
                wire.pgconn.is_busy()  # Handles notices, such as changed settings.
        except psycopg.Error:
            pass
        return True
