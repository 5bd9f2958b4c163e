"""Multiplies the 1,000 people of `evening` in SQL, because generating 100,000 would take long."""

import shutil
import sqlite3
import tempfile
import time
from contextlib import closing
from pathlib import Path

import msgspec

from perf.support import seed
from perf.support.evening import dataset as evening
from perf.support.evening.dataset import TIERS, Community, Population
from perf.support.harness import cache_dir, progress

GROUP = TIERS[0].online
"""A group of this many people shares its communities. Groups have nothing in common."""

_ID_STEP = 1 << 12
"""Each group has its own worker number in its IDs, so the rows of all groups are interleaved."""

_ID_COLUMNS = {
    "users": ("id",),
    "guilds": ("id", "owner_id"),
    "roles": ("id", "guild_id"),
    "channels": ("id", "guild_id"),
    "members": ("guild_id", "user_id"),
    "read_states": ("user_id", "channel_id"),
    "relationships": ("user_id", "other_id"),
}


def _multiply(database: sqlite3.Connection, table: str, groups: int) -> None:
    columns = {row[1]: row[1] for row in database.execute(f"PRAGMA table_info({table})")}
    columns |= {name: f"{name} + n * {_ID_STEP}" for name in _ID_COLUMNS[table]}
    if table == "users":
        columns["username"] = "username || '_' || n"
    database.execute(
        f"WITH RECURSIVE copies(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copies LIMIT ?) "
        f"INSERT INTO {table} SELECT {', '.join(columns.values())} FROM copies, {table} "
        f"ORDER BY {', '.join(columns[name] for name in _ID_COLUMNS[table])}",
        (groups - 1,),
    )


def _create(data: Path, groups: int) -> Population:
    first, population = evening.copy_cached(data, GROUP), Population({}, [])
    wall_ms = int(time.time() * 1000)
    with closing(sqlite3.connect(data / seed.DATABASE)) as database, database:
        database.executescript("PRAGMA synchronous = OFF; PRAGMA cache_size = -1000000")
        for table in _ID_COLUMNS:
            _multiply(database, table, groups)
        database.execute("DELETE FROM tokens")
        for shift in range(0, groups * _ID_STEP, _ID_STEP):
            for user_id in (shift + i for i in first.tokens):
                row, population.tokens[user_id] = seed.create_token(user_id, wall_ms)
                database.execute(
                    "INSERT INTO tokens (hash, user_id, created_at_ms) VALUES (?, ?, ?)",
                    (row.hash, user_id, wall_ms),
                )
            population.communities += (
                Community(
                    shift + c.id, [shift + i for i in c.channels], [shift + i for i in c.online]
                )
                for c in first.communities
            )
    return population


def copy_cached(data: Path, online: int) -> Population:
    """Create a data directory. Only the first group's channels have a history."""
    cached = cache_dir() / f"full-server-{online}-v{evening.CACHE_VERSION}"
    if not cached.exists():
        progress(f"  seeding {cached}")
        cached.parent.mkdir(parents=True, exist_ok=True)
        draft = Path(tempfile.mkdtemp(dir=cached.parent))
        population = _create(draft / "data", online // GROUP)
        (draft / "population.json").write_bytes(msgspec.json.encode(population))
        draft.rename(cached)
    shutil.rmtree(data, ignore_errors=True)
    shutil.copytree(cached / "data", data)
    return msgspec.json.decode((cached / "population.json").read_bytes(), type=Population)
