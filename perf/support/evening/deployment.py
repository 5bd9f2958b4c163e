"""Runs a server with the built-in TLS, and checks what it has stored."""

import sqlite3
import ssl
from contextlib import closing
from pathlib import Path

from perf.support import seed, servers
from perf.support.evening.crowd import Crowd
from perf.support.harness import BenchmarkError, Server
from tests.support.local_tls import issue_certificate


def start(data: Path) -> tuple[Server, ssl.SSLContext]:
    """Start a server on seeded data, and return it with a client context that trusts it."""
    settings, context = issue_certificate(data.parent)
    return servers.hearth(data, **settings), context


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
