"""A real PostgreSQL for tests: one server for each test process, started at first use."""

import atexit
import itertools
import os
import pwd
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Generator
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path

from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.database import SqlConnection
from tests.support.requirements import missing, probe, require_chown, slow_only
from tests.support.services.coturn import free_port

_numbers = itertools.count()
_AS_POSTGRES = "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"
_OPTIONS = "-c listen_addresses=127.0.0.1 -c shared_buffers=32MB -c fsync=off"


def require_programs() -> Path:
    """Return the folder of the newest installed PostgreSQL."""
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb"), key=lambda p: int(p.parts[-3]))
    if found:
        return found[-1].parent
    return Path(shutil.which("initdb") or missing("PostgreSQL")).resolve().parent


class PostgresServer:
    """A server with its data in a new folder. It listens on a free port of this machine."""

    def __init__(self, follows: "PostgresServer | None" = None, connections: int = 60) -> None:
        """With `follows`, this is a standby of that server."""
        slow_only("PostgreSQL")
        programs = require_programs()
        if os.getuid() == 0:
            probe("running PostgreSQL as its own user", *_AS_POSTGRES, "true")
            require_chown(pwd.getpwnam("postgres").pw_uid, -1)
        self._programs = programs
        self.folder = Path(tempfile.mkdtemp(prefix="hearth-postgres-"))
        if os.getuid() == 0:
            shutil.chown(self.folder, "postgres")
        self.port = free_port()
        self._options = f"{_OPTIONS} -N {connections} -k {self.folder} -p {self.port}"
        if "PYTEST_VERSION" in os.environ:  # Benchmarks use this server too.
            # It would visit the database of each finished test once a minute.
            self._options += " -c autovacuum=off"
        atexit.register(self.delete)
        if follows is None:
            self._run(
                "initdb", "-U", "hearth", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"
            )
        else:
            self._run("pg_basebackup", "-R", "--no-sync", "-c", "fast", "-d", follows.url())
        self.start()

    def url(self, database: str = "postgres") -> str:
        """Return the address of a database as the setting `metadata` has it."""
        return f"postgresql://hearth:secret@127.0.0.1:{self.port}/{database}"

    def create(self, more: str = "") -> str:
        """Create an empty database, and return its address."""
        name = f"d{next(_numbers)}"
        self.run(f"CREATE DATABASE {name} {more}")
        return self.url(name)

    def run(self, statement: str, database: str = "postgres") -> None:
        """Run a statement by a connection of its own."""
        import psycopg  # A development environment from before the driver runs all other tests.

        with psycopg.connect(self.url(database), autocommit=True) as connection:
            connection.execute(statement.encode())

    def start(self) -> None:
        """Start the server, and wait until it accepts connections."""
        log = str(self.folder / "log")
        self._run("pg_ctl", "-l", log, "-w", "-s", "-o", self._options, "start")

    def stop(self, mode: str = "fast") -> None:
        """Stop the server. With mode `immediate`, it ends as in a crash."""
        self._run("pg_ctl", "-m", mode, "-w", "-s", "stop")

    @contextmanager
    def hanging(self) -> Generator[None]:
        """Stop all processes of the server during the block, and then end it as in a crash.

        The kernel still accepts connections and acknowledges packets.
        """
        first = self.pid()
        os.kill(first, signal.SIGSTOP)
        others = [*map(int, Path(f"/proc/{first}/task/{first}/children").read_text().split())]
        try:
            for pid in others:
                os.kill(pid, signal.SIGSTOP)
            yield
        finally:
            for pid in (*others, first):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGCONT)
            self.stop("immediate")

    def promote(self) -> None:
        """Make a standby the primary."""
        self._run("pg_ctl", "-w", "-s", "promote")

    def added_to(self, address: str) -> str:
        """Return an address with this server as its last host."""
        hosts, _, database = address.rpartition("/")
        return f"{hosts},127.0.0.1:{self.port}/{database}"

    def has_all_of(self, primary: "PostgresServer") -> bool:
        """Return whether this standby has all commits of its primary."""
        import psycopg

        with psycopg.connect(primary.url()) as first, psycopg.connect(self.url()) as second:
            end = first.execute("SELECT pg_current_wal_flush_lsn()::text").fetchone()
            return second.execute("SELECT pg_last_wal_replay_lsn() >= %s", end).fetchone() == (
                True,
            )

    def pid(self) -> int:
        """Return the process ID of the server."""
        return int((self.folder / "data" / "postmaster.pid").read_text().split()[0])

    def delete(self) -> None:
        """Stop the server if it runs, and delete its data."""
        atexit.unregister(self.delete)
        if (self.folder / "data" / "postmaster.pid").exists():
            self.stop("immediate")
        shutil.rmtree(self.folder, ignore_errors=True)

    def _run(self, program: str, *arguments: str) -> None:
        command = [str(self._programs / program), "-D", str(self.folder / "data"), *arguments]
        if os.getuid() == 0:  # PostgreSQL refuses to run as root.
            command = [*_AS_POSTGRES, *command]
        done = subprocess.run(
            command, cwd=self.folder, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        )
        assert not done.returncode, done.stderr


@cache
def server() -> PostgresServer:
    """Return the server that all tests of this process share."""
    return PostgresServer()


async def open_store(place: Path | str | None) -> SqlMetadataStore:
    """Open a metadata store at a PostgreSQL URL, in a file, or in memory for None."""
    if isinstance(place, str):
        from hearth.store.sql.postgres import PostgresEngine

        return await SqlMetadataStore.open_engine(PostgresEngine(place, "tests", new=True))
    return await SqlMetadataStore.open(place)


_open: list[SqlMetadataStore] = []


async def shared_store() -> SqlMetadataStore:
    """Return the emptied store that all tests of this process share. Do not close it.

    Connecting takes much longer than deleting the previous test's rows.
    """
    if not _open:
        _open.append(await open_store(server().create()))
        atexit.register(_open[0]._database._close)  # No thread can start at that time.
    await _open[0]._database.write(_empty)
    return _open[0]


def _empty(connection: SqlConnection) -> None:
    tables = connection.all(
        "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"
        " AND tablename NOT IN ('_sqlite_migrations', 'hearth_server')"
    )
    connection.execute("SET LOCAL session_replication_role = replica")  # No foreign keys.
    # For a few rows, DELETE is much faster than TRUNCATE.
    deletes = ", ".join(f"all_{name} AS (DELETE FROM {name})" for (name,) in tables)
    connection.all(f"WITH {deletes} SELECT 1")
