"""A real Cassandra server, shared by all test processes on this machine.

The first process that needs it starts it under a watchdog. The watchdog stops the server once the
last test process is gone, even after a crash.
"""

import atexit
import fcntl
import os
import secrets
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256

from hearth.net.tls import x509_util
from tests.support.paths import ROOT
from tests.support.requirements import CACHE, missing, require_java, slow_only
from tests.support.services.coturn import free_port

if TYPE_CHECKING:
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.log import CassandraLog

PROGRAMS = CACHE / "cassandra-5.0.5"
FOLDER = Path(tempfile.gettempdir()) / f"hearth-cassandra-{os.getuid()}"

TLS_DIR = FOLDER / "node"
"""Has `ca.pem`, which signed the node's certificate, and `client.pem` with `client.key`."""

START_TIMEOUT_S = 180.0

_SETTINGS = """
cluster_name: hearth-test
num_tokens: 1
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters: [{{seeds: "{seeds}"}}]
listen_address: {host}
rpc_address: {host}
native_transport_port: {port}
storage_port: {storage}
endpoint_snitch: SimpleSnitch
data_file_directories: [{folder}/data]
commitlog_directory: {folder}/commitlog
saved_caches_directory: {folder}/saved
hints_directory: {folder}/hints
cdc_raw_directory: {folder}/cdc
commitlog_sync: periodic
commitlog_sync_period: 10000ms
disk_access_mode: standard
memtable_heap_space: 64MiB
memtable_offheap_space: 64MiB
file_cache_enabled: false
key_cache_size: 16MiB
concurrent_reads: 8
concurrent_writes: 8
concurrent_compactors: 1
commitlog_total_space: 256MiB
commitlog_segment_size: 32MiB
auto_snapshot: false
auto_bootstrap: false
"""

_TLS_SETTINGS = """
client_encryption_options:
  enabled: true
  optional: true
  require_client_auth: true
  ssl_context_factory: {{class_name: org.apache.cassandra.security.PEMBasedSslContextFactory}}
  keystore: {folder}/keystore.pem
  truststore: {folder}/ca.pem
"""

_LOGGING = """
<configuration><appender name="F" class="ch.qos.logback.core.FileAppender">
<file>${cassandra.logdir}/system.log</file>
<encoder><pattern>%-5level %d{HH:mm:ss.SSS} %logger{0} %msg%n</pattern></encoder></appender>
<root level="WARN"><appender-ref ref="F"/></root></configuration>
"""

_EXPORTS = """
java.base/jdk.internal.misc java.base/jdk.internal.ref java.base/sun.nio.ch
java.management.rmi/com.sun.jmx.remote.internal.rmi java.rmi/sun.rmi.registry
java.rmi/sun.rmi.server java.rmi/sun.rmi.transport.tcp java.sql/java.sql java.base/java.lang.ref
java.base/java.lang.reflect java.base/jdk.internal.util jdk.unsupported/sun.misc
"""

_OPENS = """
java.base/java.io java.base/java.lang java.base/java.lang.module java.base/java.lang.reflect
java.base/java.math java.base/java.net java.base/java.nio java.base/java.util
java.base/java.util.concurrent java.base/java.util.concurrent.atomic java.base/jdk.internal.loader
java.base/jdk.internal.math java.base/jdk.internal.module java.base/jdk.internal.ref
java.base/jdk.internal.reflect java.base/jdk.internal.util java.base/jdk.internal.util.jar
java.base/sun.nio.ch java.base/sun.nio.fs jdk.management/com.sun.management.internal
"""

_NO_SCHEMA_FLUSH = (
    "-Dcassandra.unsafesystem=true",
    "-Dcassandra.test.flush_local_schema_changes=false",
)
"""Each schema change would otherwise flush and compact a dozen system tables."""


def _command(folder: Path) -> list[str]:
    """Return the command of a small node that starts quickly."""
    properties = {
        "jdk.attach.allowAttachSelf": "true",
        "java.io.tmpdir": folder,
        "cassandra.logdir": folder,
        "cassandra.config": f"file://{folder}/cassandra.yaml",
        "logback.configurationFile": folder / "logback.xml",
        "cassandra.storagedir": folder,
        "cassandra.skip_wait_for_gossip_to_settle": 0,
        "cassandra.ring_delay_ms": 100,
        "cassandra.superuser_setup_delay_ms": 0,
        "cassandra.auth_bcrypt_gensalt_log2_rounds": 4,
        "cassandra.disable_tcactive_openssl": "true",
        "cassandra.jmx.local.port": 0,
        # By default, an idle node wakes up every 2 ms to update its coarse clock.
        "cassandra.approximate_time_precision_ms": 20,
        "org.apache.cassandra.disable_mbean_registration": "true",
        # Tests kill the process, but the machine keeps its page cache.
        "cassandra.skip_sync": "true",
        "io.netty.tryReflectionSetAccessible": "true",
    }
    return [
        require_java(), "-Xms384M", "-Xmx768M", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
        "-XX:MaxDirectMemorySize=128M", "-Xss512k", "-Xshare:auto", "-XX:-UsePerfData",
        "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
        "-XX:+UseTransparentHugePages",
        *(f"--add-exports={part}=ALL-UNNAMED" for part in _EXPORTS.split()),
        *(f"--add-opens={part}=ALL-UNNAMED" for part in _OPENS.split()),
        f"-javaagent:{PROGRAMS}/jamm-0.4.0.jar",
        *(f"-D{name}={value}" for name, value in properties.items()),
        "-cp", f"{folder}:{PROGRAMS}/*", "org.apache.cassandra.service.CassandraDaemon",
    ]  # fmt: skip


def start_node(
    folder: Path, host: str, port: int, storage: int, seeds: list[str], more: str = ""
) -> subprocess.Popen[bytes]:
    """Start a node, with `more` lines in its settings. Only nodes of a ring can restart."""
    command = configure_node(folder, host, port, storage, seeds, more)
    if len(seeds) == 1:
        command[1:1] = _NO_SCHEMA_FLUSH
    with (folder / "output").open("wb") as output:
        return subprocess.Popen(command, stdout=output, stderr=output)


def configure_node(
    folder: Path,
    host: str,
    port: int,
    storage: int,
    seeds: list[str],
    more: str = "",
    *,
    is_durable: bool = False,
) -> list[str]:
    """Write a node's settings, and return its command. Only a durable one survives a kill."""
    named = ",".join(f"{seed}:{storage}" for seed in seeds)
    settings = _SETTINGS.format(host=host, port=port, storage=storage, seeds=named, folder=folder)
    if is_durable:
        settings = settings.replace("periodic\ncommitlog_sync_period: 10000ms", "batch")
    (folder / "cassandra.yaml").write_text(settings + more)
    (folder / "logback.xml").write_text(_LOGGING)
    return _command(folder)


def require_programs() -> None:
    """Skip or fail the test if Cassandra is not installed."""
    slow_only("Cassandra")
    require_java()
    if not PROGRAMS.is_dir():
        missing("Cassandra")


def issue_certificates(folder: Path, host: str) -> None:
    """Write a new CA, and certificates for a client and for the node `host`."""
    ca_key = x509_util.generate_key()
    issuer = x509.Name.from_rfc4514_string(f"CN=ca,O={secrets.token_hex(4)}")
    for name in "ca", "node", "client":
        is_ca = name == "ca"
        key = ca_key if is_ca else x509_util.generate_key()
        subject = issuer if is_ca else x509.Name.from_rfc4514_string(f"CN={name}")
        certificate = (
            x509_util.certificate_builder(subject, issuer, key, x509_util.valid_for(30))
            .add_extension(x509.BasicConstraints(is_ca, None), critical=True)
            .add_extension(x509_util.alternative_names([host]), critical=False)
            .sign(ca_key, SHA256())
        )
        (folder / f"{name}.pem").write_bytes(x509_util.certificate_pem(certificate))
        (folder / f"{name}.key").write_bytes(x509_util.key_pem(key))


def _configure_tls() -> str:
    """Return settings with which the node also accepts TLS, from clients with a certificate."""
    issue_certificates(TLS_DIR, socket.getnameinfo(("127.0.0.1", 0), 0)[0])
    parts = [(TLS_DIR / name).read_text() for name in ("node.key", "node.pem")]
    (TLS_DIR / "keystore.pem").write_text("".join(parts))
    return _TLS_SETTINGS.format(folder=TLS_DIR)


def with_tls(url: str, host: str = "localhost", **options: str | Path) -> str:
    """Add working TLS options to a URL of the shared node, except those that `options` replace."""
    files = {"sslrootcert": "ca.pem", "sslcert": "client.pem", "sslkey": "client.key"}
    query = {name: TLS_DIR / file for name, file in files.items()} | options
    return f"{url.replace('127.0.0.1', host)}?{urlencode(query)}"


def _run_while_locked() -> None:
    """Run the server until no test process holds the lock."""
    folder = FOLDER / "node"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    port = free_port()
    node = start_node(folder, "127.0.0.1", port, free_port(), ["127.0.0.1"], _configure_tls())
    (FOLDER / "pid").write_text(str(node.pid))
    ready = False
    users = (FOLDER / "users").open("w")
    while node.poll() is None:
        if not ready and is_listening(port):
            (FOLDER / "port").write_text(str(port))
            ready = True
        try:
            fcntl.flock(users, fcntl.LOCK_EX | fcntl.LOCK_NB)
            break
        except BlockingIOError:
            time.sleep(0.2)
    (FOLDER / "port").unlink(missing_ok=True)
    if not ready and node.poll() is not None:
        shutil.copy(folder / "output", FOLDER / "failure")
    node.kill()
    node.wait()
    shutil.rmtree(folder, ignore_errors=True)


def is_listening(port: int, host: str = "127.0.0.1") -> bool:
    """Return whether a process listens on a port."""
    try:
        socket.create_connection((host, port), 1).close()
    except OSError:
        return False
    return True


@cache
def port() -> int:
    """Return the port of the server. It runs as long as this process."""
    require_programs()
    FOLDER.mkdir(mode=0o700, exist_ok=True)
    users = (FOLDER / "users").open("w")
    fcntl.flock(users, fcntl.LOCK_SH)  # Waits for the end of a server that nobody needed any more.
    atexit.register(users.close)
    with (FOLDER / "start").open("w") as start:
        fcntl.flock(start, fcntl.LOCK_EX)
        received, failure = FOLDER / "port", FOLDER / "failure"
        if received.exists() and is_listening(int(received.read_text())):
            return int(received.read_text())
        received.unlink(missing_ok=True)
        failure.unlink(missing_ok=True)
        # The watchdog outlives this process.
        command = ["setsid", "--fork", sys.executable, "-m", "tests.support.services.cassandra"]
        subprocess.run(command, cwd=ROOT, check=True)
        end = time.monotonic() + START_TIMEOUT_S
        while not received.exists():
            assert not failure.exists(), failure.read_text()
            assert time.monotonic() < end, "Cassandra does not start"
            time.sleep(0.1)
        return int(received.read_text())


def pid() -> int:
    """Return the process ID of the server."""
    port()
    return int((FOLDER / "pid").read_text())


@cache
def shared_connection() -> "CassandraConnection":
    """Return a connection to a keyspace that all tests of this process share."""
    from hearth.core.ports.errors import StorageUnavailableError
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.url import KeyspaceLocation

    created = CassandraConnection(
        KeyspaceLocation(("127.0.0.1",), f"t{secrets.token_hex(6)}", port())
    )
    created.execute_ddl(
        "CREATE KEYSPACE {} WITH replication ="
        " {{'class': 'SimpleStrategy', 'replication_factor': 1}}"
    )

    def drop() -> None:
        # Other test processes can use the server for hours, and each keyspace takes memory there.
        with suppress(StorageUnavailableError):
            created.execute_ddl("DROP KEYSPACE {}")
        created.close()

    atexit.register(drop)
    return created


def address() -> str:
    """Return the address of the shared keyspace, as the setting `messages` has it."""
    return f"cassandra://127.0.0.1:{shared_connection().location.port}/{shared_connection().location.keyspace}"


def reset_keyspace() -> str:
    """Return the address of the shared keyspace after deleting all of its rows."""
    delete_all_rows(shared_connection())
    return address()


def delete_all_rows(shared: "CassandraConnection") -> None:
    """Empty a keyspace that tests share.

    This takes much less time than new tables. Fences stay, so never reuse a lease holder ID.
    """
    from hearth.store.cassandra.fencing import begin_epoch
    from hearth.store.cassandra.keyspace import create_tables
    from hearth.store.cassandra.mutations import in_lists
    from hearth.store.cassandra.tables import EPOCH_BITS

    create_tables(shared)
    timestamp = begin_epoch(shared) << EPOCH_BITS
    keys: dict[str, dict[int, str]] = {}
    for table, column, kind, position in shared.all(
        "SELECT table_name, column_name, kind, position FROM system_schema.columns"
        " WHERE keyspace_name = ?",
        (shared.location.keyspace,),
    ):
        if kind == "partition_key" and table not in ("epochs", "fenced", "server"):
            keys.setdefault(table, {})[position] = column

    def empty(table: str) -> None:
        *first, last = columns = [name for _, name in sorted(keys[table].items())]
        groups: dict[tuple[object, ...], list[object]] = {}
        # In Cassandra 5.0.5, DISTINCT fails on a live row inside a range tombstone.
        cql = f"SELECT {', '.join(columns)} FROM {{}}.{table}"
        for key in {row for page in shared.pages(cql, size=5_000) for row in page}:
            groups.setdefault(key[:-1], []).append(key[-1])
        where = " AND ".join([*(f"{name} = ?" for name in first), f"{last} IN ?"])
        cql = f"DELETE FROM {{}}.{table} USING TIMESTAMP ? WHERE {where}"
        for prefix, values in groups.items():
            for some in in_lists(values):
                shared.all(cql, (timestamp, *prefix, some))

    for table in keys:
        empty(table)
    for name, written in shared.all("SELECT name, WRITETIME(value) FROM {}.server"):
        shared.all("DELETE FROM {}.server USING TIMESTAMP ? WHERE name = ?", (written, name))


def allow_first_format() -> None:
    """Let an earlier version use the emptied keyspace. It creates tables only if there are few."""
    from tests.support.services.first_keyspace import CREATE_CHANGES

    shared_connection().execute_ddl(CREATE_CHANGES)


async def open_log(*partitions: int, **options: Any) -> "CassandraLog":
    """Open a log on the shared keyspace as a new writer, and take these partitions over."""
    from hearth.store.cassandra.log import CassandraLog

    location = shared_connection().location
    log = await CassandraLog.open(location, secrets.randbits(62), partitions, **options)
    log._writer.max_load_wait_s = 3600  # A busy machine must not split batches.
    return log


if __name__ == "__main__":
    _run_while_locked()
