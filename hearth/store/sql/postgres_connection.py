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

from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.core.retry import FailureKind
from hearth.store.sql.postgres_errors import classify

logger = logging.getLogger(__name__)

STATEMENT_TIMEOUT_S = 30.0
"""Seconds after which the server ends a statement. Migrations and copies have no such limit."""

RESPONSE_TIMEOUT_S = 35.0
"""Seconds after which a server that does not answer a statement counts as lost."""

LONG_RESPONSE_TIMEOUT_S = 6 * 3_600.0
"""The same for migrations and copies."""

CONNECT_TIMEOUT_S = 3
"""Seconds for connecting to one host of the address."""

PROBE_DELAY_S = 1.0
"""Seconds without an answer after which all hosts are probed, if the address has several."""

PROBE_TIMEOUT_S = 2
"""Seconds for the hosts to answer a probe, and the minimum interval between two probes."""

RECONNECT_GRACE_S = 1.0
"""Seconds after a loss in which calls wait for the new connection. Later calls fail at once."""

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 0.1, 2.0
"""Seconds between attempts to connect: the first pause, and the last."""

_MAX_IDLE_READS = 100
"""Maximum reads from an idle connection. A server that says more than this is broken."""

RETRY_AFTER_S = 5
"""Seconds after which clients should repeat a refused call."""

# The system notices within 5 s that the other machine is gone. The server does the same, so that it
# soon gives up the lock of a Hearth whose machine is gone.
_KEEPALIVE_OPTIONS: dict[str, Any] = {
    "keepalives_idle": 2,
    "keepalives_interval": 1,
    "keepalives_count": 3,
    "tcp_user_timeout": 5_000,
}

_SESSION_SQL = f"""
SET statement_timeout = {int(STATEMENT_TIMEOUT_S * 1000)};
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

A silent host before it would cost each new connection `CONNECT_TIMEOUT_S`, and a new owner opens
several.
"""


_REPLACED = "another host accepts writes now"


ServerId = tuple[str, str]
"""The timeline of a server, which each promotion raises, and the time of its start."""

_SERVER_ID_SQL = """
SELECT CASE WHEN pg_is_in_recovery() THEN ''
    ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
    extract(epoch FROM pg_postmaster_start_time())::text
"""


class PrimaryProber:
    """Finds out which servers of a list of hosts accept writes. All connections share the result.

    The kernel of a server that hangs still acknowledges packets, so TCP notices nothing. A server
    is known by the time of its start, because several hosts can lead to the same server. A former
    primary that wakes up accepts writes too, but its timeline is older.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._began_at = -inf
        self._result: tuple[float, frozenset[ServerId]] = -inf, frozenset()
        """When the last finished probe began, and the servers that accepted writes."""
        self.timeline = ""
        """The newest timeline that this process has used."""

    def start(self, parameters: dict[str, Any]) -> None:
        """Probe all hosts in the background, unless a probe has just begun."""
        with self._lock:
            now = time.monotonic()
            if now < self._began_at + PROBE_TIMEOUT_S:
                return
            self._began_at = now
        _start_thread(self._probe, parameters, now)

    def is_replaced(self, server: ServerId, since: float) -> bool:
        """Return whether a probe after `since` missed this server, and found a promoted one."""
        began_at, writing = self._result
        is_missing = began_at > since and server not in writing
        return is_missing and any(timeline > server[0] for timeline, _ in writing)

    def _probe(self, parameters: dict[str, Any], began_at: float) -> None:
        responses: dict[Host, ServerId] = {}
        own: dict[str, Any] = {
            "connect_timeout": PROBE_TIMEOUT_S,
            "target_session_attrs": "read-write",
            "application_name": "hearth-probe",
        }

        def probe_host(host: str, port: str) -> None:
            address = make_conninfo("", **parameters | own | {"host": host, "port": port})
            with (
                suppress(psycopg.Error),
                closing(RawConnection.connect(address, autocommit=True)) as raw,
            ):
                responses[raw.info.host, raw.info.port] = raw.read_server_id(PROBE_TIMEOUT_S)

        for thread in [_start_thread(probe_host, *each) for each in _split_hosts(parameters)]:
            thread.join(max(0.0, began_at + PROBE_TIMEOUT_S - time.monotonic()))
        writing = {
            host: server for host, server in responses.copy().items() if server[0] >= self.timeline
        }
        key = _hosts_key(parameters)
        if writing and _primaries.get(key) not in writing:
            _primaries[key] = max(writing, key=writing.__getitem__)
        self._result = began_at, frozenset(writing.values())


_probes: dict[object, PrimaryProber] = {}
"""The probes of this process, for each list of hosts."""


class RawConnection(psycopg.Connection[Any]):
    """A connection whose every wait ends after `timeout_s`, or once its server is replaced."""

    timeout_s = RESPONSE_TIMEOUT_S
    _probes: PrimaryProber | None = None

    def wait(self, gen: Any, interval: float = 0.1, timeout: float | None = None) -> Any:
        """Wait as psycopg does, but never without a limit."""
        if self._probes is not None:
            gen = self._watched(gen, self._probes)
        return super().wait(gen, interval, self.timeout_s if timeout is None else timeout)

    def watch(self, parameters: dict[str, Any]) -> None:
        """Probe the hosts of `parameters` from now on, whenever this server is silent."""
        self._parameters, self._since = parameters, time.monotonic()
        self._server = self.read_server_id(CONNECT_TIMEOUT_S)
        probes = self._probes = _probes.setdefault(_hosts_key(parameters), PrimaryProber())
        probes.timeline = max(probes.timeline, self._server[0])

    def read_server_id(self, timeout_s: float) -> ServerId:
        """Return what tells the server apart from others."""
        usual_s, self.timeout_s = self.timeout_s, timeout_s
        ((timeline, started),) = self.execute(_SERVER_ID_SQL).fetchall()
        self.timeout_s = usual_s
        return timeline, started

    def is_replaced(self) -> bool:
        """Return whether another server accepts writes, and the server of this wire does not."""
        return self._probes is not None and self._probes.is_replaced(self._server, self._since)

    def _watched(
        self, steps: Generator[Any, Any, Any], probes: PrimaryProber
    ) -> Generator[Any, Any, Any]:
        """Run the steps of psycopg, which get a false value after each interval of silence."""
        last_activity = time.monotonic()
        try:
            wanted = next(steps)
            while True:
                if ready := (yield wanted):
                    last_activity = time.monotonic()
                elif self.is_replaced():
                    raise errors._WaitTimeout(_REPLACED)  # pyright: ignore[reportPrivateUsage]
                elif time.monotonic() > last_activity + PROBE_DELAY_S:
                    probes.start(self._parameters)
                wanted = steps.send(ready)
        except StopIteration as done:
            return done.value

    def allow_long_statements(self, on: bool) -> None:
        """Allow or end long statements."""
        self.timeout_s = LONG_RESPONSE_TIMEOUT_S if on else RESPONSE_TIMEOUT_S
        limit_ms = 0 if on else int(STATEMENT_TIMEOUT_S * 1000)
        self.execute(f"SET statement_timeout = {limit_ms}".encode())


def parse_postgres_url(address: str, name: str) -> dict[str, Any]:
    """Return the parameters of an address. `name` tells this connection apart at the server.

    Raises `StorageOpenError` with a text that contains no part of the address.
    """
    try:
        given = conninfo_to_dict(address)
    except psycopg.Error:
        given = {"host": "@"}
    if "@" in str(given.get("host", "")):
        raise StorageOpenError(
            "metadata in section [storage] is not a valid address. It must be"
            " postgresql://USER:PASSWORD@HOST/DATABASE. Write special characters in the password as"
            " % and two digits, such as %40 for @."
        )
    defaults: dict[str, Any] = {
        "connect_timeout": CONNECT_TIMEOUT_S,
        "target_session_attrs": "read-write",
        "gssencmode": "disable",
        **_KEEPALIVE_OPTIONS,
    }
    return {**defaults, **given, "application_name": name}


def connect(parameters: dict[str, Any], lost: Host | None = None) -> RawConnection:
    """Return a new connection. The host `lost` is tried last. Raises the errors of psycopg."""
    key = _hosts_key(parameters)
    ordered = order_hosts(parameters, _primaries.get(key), lost)
    raw = RawConnection.connect(make_conninfo("", **ordered), autocommit=True)
    try:
        _primaries[key] = raw.info.host, raw.info.port
        raw.prepare_threshold = 3
        raw.prepared_max = 256
        # One type for all numbers, so that a statement is prepared once.
        raw.adapters.register_dumper(int, Int8Dumper)
        # Sums of numbers with 64 bits are of this type.
        raw.adapters.register_loader("numeric", IntLoader)
        if _split_hosts(parameters):
            raw.watch(parameters)
        raw.execute(_SESSION_SQL.encode())
    except BaseException:
        raw.close()
        raise
    return raw


def order_hosts(
    parameters: dict[str, Any], first: Host | None, last: Host | None
) -> dict[str, Any]:
    """Return parameters that try `first` before the other hosts, and `last` after them."""
    if not (several := _split_hosts(parameters)):
        return parameters

    def rank(key: tuple[str, str]) -> tuple[bool, bool]:
        def is_this(host: Host | None) -> bool:
            return host is not None and key in ((host[0], str(host[1])), (host[0], ""))

        return is_this(last), not is_this(first)

    hosts, ports = zip(*sorted(several, key=rank), strict=True)
    return {**parameters, "host": ",".join(hosts), "port": ",".join(ports)}


def _split_hosts(parameters: dict[str, Any]) -> list[tuple[str, str]]:
    """Return the names and ports of an address with several hosts, or else nothing."""
    hosts, ports = (str(parameters.get(name, "")).split(",") for name in ("host", "port"))
    return [] if len(hosts) == 1 or "hostaddr" in parameters else [*zip(hosts, cycle(ports))]


def _hosts_key(parameters: dict[str, Any]) -> object:
    """Return a key for the list of hosts."""
    return parameters.get("host"), parameters.get("port")


def _start_thread(work: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, name="sql-probe", daemon=True)
    thread.start()
    return thread


def shares_sessions(raw: RawConnection, parameters: dict[str, Any]) -> bool:
    """Return whether a pool passes server sessions between its clients."""

    def backend(client: RawConnection) -> int:
        return client.execute(b"SELECT pg_backend_pid()", prepare=False).fetchall()[0][0]

    own = backend(raw)
    if own == raw.info.backend_pid:
        return False  # Pools announce a made-up process ID.
    address = make_conninfo("", **order_hosts(parameters, (raw.info.host, raw.info.port), None))
    # A full pool in session mode leaves a second client waiting.
    with suppress(psycopg.Error), closing(RawConnection.connect(address, autocommit=True)) as other:
        other.timeout_s = CONNECT_TIMEOUT_S
        # This order exposes both ways to reuse sessions: newest first, and round-robin.
        return any((backend(each) == own) != (each is raw) for each in (other, raw, raw) * 3)
    return False


def describe_database(parameters: dict[str, Any]) -> str:
    """Return the host and the database of an address for people."""
    host = parameters.get("host") or parameters.get("hostaddr") or "this machine"
    return f"the PostgreSQL database {parameters.get('dbname') or '(default)'} on {host}"


def describe_error(error: BaseException) -> str:
    """Return an error of the server in one line."""
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return (lines[0] if lines else type(error).__name__).rstrip(".")


class Reconnector:
    """A connection for one thread at a time. Another thread restores it after a failure."""

    def __init__(
        self, parameters: dict[str, Any], prepare: Callable[[RawConnection], None]
    ) -> None:
        """Connect. `prepare` is called with each new connection, and may refuse it by an error.

        Raises the errors of psycopg and of `prepare`.
        """
        self._parameters = parameters
        self._host: Host | None = None
        self._prepare = prepare
        self._lock = threading.Lock()
        self._connected = threading.Event()
        self._closed = threading.Event()
        self._lost_at = 0.0
        self._reason = ""
        self._failure = FailureKind.TEMPORARY
        self._poll = select.poll()
        self._raw: RawConnection | None = None
        self._use(self._open())

    def get(self) -> RawConnection:
        """Return the connection.

        Raises `DatabaseUnavailableError` if there is none a second after its loss.
        """
        raw = self._raw
        if raw is not None:
            if raw.is_replaced():
                self.discard(raw, _REPLACED)
            elif self._is_closed(raw):
                self.discard(raw, "the connection was closed")
            else:
                return raw
        self._connected.wait(max(0.0, self._lost_at + RECONNECT_GRACE_S - time.monotonic()))
        raw = self._raw
        if raw is None:
            raise self.unavailable_error()
        return raw

    def unavailable_error(self) -> DatabaseUnavailableError:
        """Return the error for calls without a connection."""
        database = describe_database(self._parameters)
        return DatabaseUnavailableError(
            f"Hearth cannot reach {database}: {self._reason}.", RETRY_AFTER_S, self._failure
        )

    def discard(self, raw: RawConnection, reason: str) -> None:
        """Give up a connection, and start to connect again."""
        with self._lock:
            if self._raw is not raw:
                return
            self._raw = None
            self._lost_at, self._reason = time.monotonic(), reason
            self._failure = FailureKind.TEMPORARY
            self._connected.clear()
        raw.close()
        logger.warning("database lost reason=%s", reason)
        threading.Thread(target=self._reconnect, name="sql-return", daemon=True).start()

    def close(self) -> None:
        """Close the connection, and stop connecting."""
        self._closed.set()
        with self._lock:
            raw, self._raw = self._raw, None
        if raw is not None:
            raw.close()

    def _open(self) -> RawConnection:
        raw = connect(self._parameters, lost=self._host)
        try:
            # If this host is lost, each connection would otherwise wait for its timeout first.
            self._host = raw.info.host, raw.info.port
            self._prepare(raw)
        except BaseException:
            raw.close()
            raise
        return raw

    def _use(self, raw: RawConnection) -> None:
        self._poll = select.poll()
        self._poll.register(raw.fileno(), select.POLLIN | select.POLLRDHUP)
        with self._lock:
            if self._closed.is_set():
                raw.close()
                return
            self._raw = raw
        self._connected.set()

    def _reconnect(self) -> None:
        """Connect until it works."""
        delay_s = MIN_RETRY_DELAY_S
        while not self._closed.is_set():
            try:
                raw = self._open()
            except (psycopg.Error, StorageOpenError) as error:
                if (reason := describe_error(error)) != self._reason:
                    logger.warning("database away reason=%s", reason)
                    self._reason = reason
                temporary = classify(error) is FailureKind.TEMPORARY
                self._failure = FailureKind.TEMPORARY if temporary else FailureKind.OPERATOR
            except Exception:
                logger.exception("database not connected")
            else:
                logger.info("database back s=%.1f", time.monotonic() - self._lost_at)
                self._use(raw)
                return
            self._closed.wait(delay_s)
            delay_s = min(2 * delay_s, MAX_RETRY_DELAY_S)

    def _is_closed(self, raw: RawConnection) -> bool:
        """Return whether the server has closed an idle connection, without asking the server."""
        try:
            for _ in range(_MAX_IDLE_READS):
                if not self._poll.poll(0):
                    return raw.closed
                raw.pgconn.consume_input()
                raw.pgconn.is_busy()  # Handles notices, such as changed settings.
        except psycopg.Error:
            pass
        return True
