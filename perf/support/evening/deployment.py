"""Runs this checkout or an older commit with the built-in TLS."""

import sqlite3
import ssl
from contextlib import closing
from pathlib import Path

from hearth.net.tls.local_ca import LocalCa
from perf.support import seed, servers
from perf.support.evening.crowd import Crowd
from perf.support.harness import BenchmarkError, Server
from tests.support.paths import ROOT


def issue_certificate(directory: Path) -> tuple[dict[str, str], ssl.SSLContext]:
    """Return a server's TLS settings, and a client context that trusts it."""
    ca, certificate, key = (directory / f"{name}.pem" for name in ("ca", "certificate", "key"))
    pems = LocalCa.create(ca, "127.0.0.1").issue(["127.0.0.1"])
    for path, pem in zip((certificate, key), pems, strict=True):
        path.write_bytes(pem)
        path.chmod(0o600)
    settings = {"HEARTH_TLS_CERTIFICATE": str(certificate), "HEARTH_TLS_KEY": str(key)}
    context = ssl.create_default_context(cafile=ca)
    # Browsers offer X25519, which Python 3.11 can't select. A system's default may cost far more.
    context.set_ecdh_curve("prime256v1")
    return settings, context


def start(data: Path, tree: Path = ROOT) -> tuple[Server, ssl.SSLContext]:
    """Start the server in `tree` on data that this checkout has seeded."""
    if tree != ROOT:
        _downgrade(data, tree)
    settings, context = issue_certificate(data.parent)
    return servers.hearth(data, PYTHONPATH=str(tree), **settings), context


def _downgrade(data: Path, tree: Path) -> None:
    """Copy the metadata into the schema of an older commit, which rejects a newer one."""
    empty = data.with_name("empty")
    servers.hearth(empty, PYTHONPATH=str(tree)).stop()
    with closing(sqlite3.connect(empty / seed.DATABASE)) as database, database:
        database.execute("ATTACH ? AS seeded", [str(data / seed.DATABASE)])
        tables = (
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND name != '_sqlite_migrations'"
        )
        for (table,) in database.execute(tables).fetchall():
            info = database.execute(f"PRAGMA main.table_info({table})")
            columns = ", ".join(f'"{column[1]}"' for column in info)
            database.execute(f"DELETE FROM main.{table}")
            database.execute(f"INSERT INTO main.{table} SELECT {columns} FROM seeded.{table}")
    with closing(sqlite3.connect(empty / "search.db")) as index, index:
        index.execute("ATTACH ? AS seeded", [str(data / "search.db")])
        index.execute("UPDATE state SET (cursor, built) = (SELECT cursor, built FROM seeded.state)")
    for name in (seed.DATABASE, "search.db"):
        (empty / name).replace(data / name)


def check_read_marks(data: Path, crowd: Crowd) -> int:
    """Check that a stopped server has stored all read marks, and return their number."""
    pages = [person.page for person in crowd.people]
    marks = [(page.user_id, *mark) for page in pages for mark in page.marks.items()]
    query = (
        "SELECT 1 FROM read_states WHERE user_id = ? AND channel_id = ? AND last_message_id >= ?"
    )
    with closing(sqlite3.connect(data / seed.DATABASE)) as database:
        stored = sum(database.execute(query, mark).fetchone() is not None for mark in marks)
    if not marks or stored < len(marks):
        raise BenchmarkError(f"{stored} of {len(marks)} read marks were stored")
    return stored
