"""PostgreSQL connections with automatic reconnection and bounded waits."""

import logging
import re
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
from hearth.core.retry import FailureKind, backoff_s
from hearth.store.sql.postgres_errors import classify
from hearth.util.urls import ENCODING_HINT

logger = logging.getLogger(__name__)

STATEMENT_TIMEOUT_S = 30.0
"""Server-side statement timeout. Migrations and copies are exempt."""

RESPONSE_TIMEOUT_S = 35.0
"""Client-side timeout, after which the connection counts as lost."""

LONG_RESPONSE_TIMEOUT_S = 6 * 3_600.0
"""The same for migrations and copies."""

CONNECT_TIMEOUT_S = 3
"""Connect timeout per host."""

PROBE_DELAY_S = 1.0
"""With several hosts, probe them all after this long without a response."""

PROBE_TIMEOUT_S = 2
"""Probe timeout, and the minimum interval between probes."""

RECONNECT_GRACE_S = 1.0
"""After a disconnect, calls wait this long for a new connection. Later calls fail fast."""

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 0.1, 2.0
"""Bounds of the reconnect backoff."""

_MAX_IDLE_READS = 100
"""Maximum reads when draining an idle connection. A server that sends more is broken."""

RETRY_AFTER_S = 5
"""The retry delay suggested to clients."""

# Keepalives detect a dead peer within 5 s. PostgreSQL does the same, so that it promptly releases
# the lock of a dead Hearth machine.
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
"""The host last reached, per host list.

An unresponsive host ahead of it would cost every new connection `CONNECT_TIMEOUT_S`, and a new
leader opens several.
"""


_REPLACED = "another host has become the primary"


ServerId = tuple[str, str]
"""A server's timeline, which each promotion increments, and its start time."""

_SERVER_ID_SQL = """
SELECT CASE WHEN pg_is_in_recovery() THEN ''
    ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
    extract(epoch FROM pg_postmaster_start_time())::text
"""


class PrimaryProber:
    """Finds which of several hosts accept writes. All connections share the result.

    A hung server's kernel still acknowledges packets, so TCP notices nothing. Servers are
    identified by start time, because several hosts can lead to the same one. A former primary that
    wakes up also accepts writes, but has an older timeline.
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
        host_params: dict[str, Any] = {
            "connect_timeout": PROBE_TIMEOUT_S,
            "target_session_attrs": "read-write",
            "application_name": "hearth-probe",
        }

        def probe_host(host: str, port: str) -> None:
            address = make_conninfo("", **parameters | host_params | {"host": host, "port": port})
            with (
                suppress(psycopg.Error),
                closing(RawConnection.connect(address, autocommit=True)) as raw,
            ):
                responses[raw.info.host, raw.info.port] = raw.read_server_id(PROBE_TIMEOUT_S)

        for thread in [_start_thread(probe_host, *target) for target in _split_hosts(parameters)]:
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
    """A connection whose waits end after `timeout_s`, or when its server is replaced."""

    timeout_s = RESPONSE_TIMEOUT_S
    _probes: PrimaryProber | None = None

    def wait(self, gen: Any, interval: float = 0.1, timeout: float | None = None) -> Any:
        """Like psycopg's `wait`, but always with a timeout."""
        if self._probes is not None:
            gen = self._watched(gen, self._probes)
        try:
            return super().wait(gen, interval, self.timeout_s if timeout is None else timeout)
        except errors._WaitTimeout:  # pyright: ignore[reportPrivateUsage]
            self.close()  # The statement is still in flight, so no other can follow it.
            raise

    def watch(self, parameters: dict[str, Any]) -> None:
        """Probe the hosts of `parameters` from now on, whenever this server is silent."""
        self._parameters, self._since = parameters, time.monotonic()
        self._server = self.read_server_id(CONNECT_TIMEOUT_S)
        if not any(self._server):
            return
        probes = self._probes = _probes.setdefault(_hosts_key(parameters), PrimaryProber())
        probes.timeline = max(probes.timeline, self._server[0])

    def read_server_id(self, timeout_s: float) -> ServerId:
        """Return the server's identity, or empty strings if it hides its timeline."""
        usual_s, self.timeout_s = self.timeout_s, timeout_s
        try:
            ((timeline, started),) = self.execute(_SERVER_ID_SQL).fetchall()
        except psycopg.Error as error:
            if self.closed or error.sqlstate is None:
                raise
            # Aurora refuses the WAL functions. Only a lost connection then leads to a failover.
            timeline = started = ""
        self.timeout_s = usual_s
        return timeline, started

    def is_replaced(self) -> bool:
        """Return whether another server accepts writes and this connection's server does not."""
        return self._probes is not None and self._probes.is_replaced(self._server, self._since)

    def _watched(
        self, steps: Generator[Any, Any, Any], probes: PrimaryProber
    ) -> Generator[Any, Any, Any]:
        """Drive a psycopg generator, which receives a falsy value after each silent interval."""
        last_activity = time.monotonic()
        try:
            wait_for = next(steps)
            while True:
                if ready := (yield wait_for):
                    last_activity = time.monotonic()
                elif self.is_replaced():
                    raise errors._WaitTimeout(_REPLACED)  # pyright: ignore[reportPrivateUsage]
                elif time.monotonic() > last_activity + PROBE_DELAY_S:
                    probes.start(self._parameters)
                wait_for = steps.send(ready)
        except StopIteration as done:
            return done.value

    def allow_long_statements(self, on: bool) -> None:
        """Lift or restore the statement timeout."""
        self.timeout_s = RESPONSE_TIMEOUT_S
        limit_ms = 0 if on else int(STATEMENT_TIMEOUT_S * 1000)
        self.execute(f"SET statement_timeout = {limit_ms}".encode())
        if on:
            self.timeout_s = LONG_RESPONSE_TIMEOUT_S


def parse_postgres_url(address: str, name: str) -> dict[str, Any]:
    """Return the connection parameters for a URL. `name` labels the connection on the server.

    Raises `StorageOpenError`. The message never quotes the URL, which may contain a password.
    """
    try:
        parsed = conninfo_to_dict(address)
    except (psycopg.Error, UnicodeError):
        parsed = None
    if parsed is None or "@" in str(parsed.get("host", "")):
        raise StorageOpenError(
            "storage.metadata must be a URL such as postgresql://USER:PASSWORD@HOST/DATABASE."
            f" {ENCODING_HINT}"
        )
    defaults: dict[str, Any] = {
        "connect_timeout": CONNECT_TIMEOUT_S,
        "target_session_attrs": "read-write",
        "gssencmode": "disable",
        **_KEEPALIVE_OPTIONS,
    }
    return {**defaults, **parsed, "application_name": name}


def _is_ambiguous(parameters: dict[str, Any]) -> bool:
    """Return whether the host, port and database may be parts of a password.

    In postgresql://a:1/b@c, either the database is b@c, or the password is 1/b.
    """
    return (
        "@" in parameters.get("dbname", "")
        or not re.fullmatch(r"[0-9,]*", str(parameters.get("port", "")))
        # libpq ends the credentials at the first @, even in postgresql://host?password=a@b.
        or any("password=" in parameters.get(name, "") for name in ("user", "password"))
    )


def connect(parameters: dict[str, Any], lost: Host | None = None) -> RawConnection:
    """Return a new connection. The host `lost` is tried last. Raises psycopg errors."""
    key = _hosts_key(parameters)
    ordered = order_hosts(parameters, _primaries.get(key), lost)
    try:
        raw = RawConnection.connect(make_conninfo("", **ordered), autocommit=True)
    except psycopg.Error as error:
        if _is_ambiguous(parameters):
            reason = str(error)
            for name in "dbname", "host", "port", "user":
                value = parameters.get(name, "")
                for part in filter(None, (value, *value.split(","))):
                    for shown in f'"{part}"', repr(part), f"port {part}":
                        reason = reason.replace(shown, "…")
            raise type(error)(f"{ENCODING_HINT} The error was: {reason}") from None
        raise
    try:
        _primaries[key] = raw.info.host, raw.info.port
        # `Pipeline` prepares statements, and psycopg would deallocate them along with its own.
        raw.prepare_threshold = None
        # One type for all numbers, so that a statement is prepared once.
        raw.adapters.register_dumper(int, Int8Dumper)
        # Sums of 64-bit integers have this type.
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

    backend_pid = backend(raw)
    if backend_pid == raw.info.backend_pid:
        return False  # Pools announce a made-up process ID.
    address = make_conninfo("", **order_hosts(parameters, (raw.info.host, raw.info.port), None))
    # A full pool in session mode leaves a second client waiting.
    with suppress(psycopg.Error), closing(RawConnection.connect(address, autocommit=True)) as other:
        other.timeout_s = CONNECT_TIMEOUT_S
        # This order exposes both ways to reuse sessions: newest first, and round-robin.
        return any(
            (backend(connection) == backend_pid) != (connection is raw)
            for connection in (other, raw, raw) * 3
        )
    return False


def describe_database(parameters: dict[str, Any]) -> str:
    """Return a URL's host and database for display."""
    if _is_ambiguous(parameters):
        return "the PostgreSQL database in storage.metadata"
    host = parameters.get("host") or parameters.get("hostaddr") or "this machine"
    return f"the PostgreSQL database {parameters.get('dbname') or '(default)'} on {host}"


def describe_error(error: BaseException) -> str:
    """Format a server error as one line."""
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return (lines[0] if lines else type(error).__name__).rstrip(".")


class Reconnector:
    """A connection for one thread at a time. Another thread restores it after a failure."""

    def __init__(
        self, parameters: dict[str, Any], prepare: Callable[[RawConnection], None]
    ) -> None:
        """Connect. `prepare` is called with each new connection, and may reject it by an error.

        Raises the errors of psycopg and `prepare`.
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

        Raises `DatabaseUnavailableError` if it has been down for more than a second.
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
        """Discard a connection and start reconnecting."""
        with self._lock:
            if self._raw is not raw:
                return
            self._raw = None
            self._lost_at, self._reason = time.monotonic(), reason
            self._failure = FailureKind.TEMPORARY
            self._connected.clear()
        raw.close()
        logger.warning("database connection lost reason=%s", reason)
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
        """Retry until connected."""
        failures = 0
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
                logger.exception("database reconnect failed")
            else:
                logger.info("database reconnected outage_s=%.1f", time.monotonic() - self._lost_at)
                self._use(raw)
                return
            self._closed.wait(backoff_s(failures, MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S))
            failures += 1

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
