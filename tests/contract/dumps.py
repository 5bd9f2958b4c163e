"""Golden dumps of the metadata. Each release writes one with `--write`.

NAME.sql is a dump of a database with `ENTITIES`, made when NAME was the newest migration.
NAME.json is the result of `stored_entities` at that time, as [type, fields]. These files stand for
data that a released version has stored, so they are never overwritten.
"""

import asyncio
import sqlite3
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import cache
from pathlib import Path

import msgspec
from msgspec.structs import fields

from hearth.core.wire_names import get_wire_name
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.schema import TABLES
from hearth.store.sql.migrate import load_migrations
from tests.contract.samples.entities import ENTITIES, stored_entities
from tests.support.memory_metadata import new_database
from tests.support.paths import GOLDEN_SCHEMAS

DUMPS = sorted(path.stem for path in GOLDEN_SCHEMAS.glob("*.sql"))

CURRENT_SCHEMA = load_migrations()[-1].name
"""It has no golden dump until its release."""


def missing_steps() -> list[str]:
    """Return what to do for each stored field that lacks a column or a sample value."""
    steps: list[str] = []
    with closing(sqlite3.connect(":memory:")) as database:
        database.deserialize(new_database())
        for table in TABLES:
            columns = {row[1] for row in database.execute(f"PRAGMA table_info({table.name})")}
            samples = [entity for entity in ENTITIES if type(entity) is table.struct]
            for field in fields(table.struct):
                if field.name not in columns:
                    steps.append(
                        f"Add the column {table.name}.{field.name} in the next numbered file in"
                        " hearth/store/migrations/."
                    )
                if all(getattr(sample, field.name) == field.default for sample in samples):
                    steps.append(
                        f"Give a sample of {table.struct.__name__} in tests/contract/samples/"
                        f" a `{field.name}` other than the default."
                    )
    return steps


@cache
def read_dump(schema: str) -> str:
    """Return a golden dump, or a fresh one of `CURRENT_SCHEMA`."""
    if schema != CURRENT_SCHEMA:
        return (GOLDEN_SCHEMAS / f"{schema}.sql").read_text("utf-8")
    # The caller may be in an event loop.
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(1) as pool:
        pool.submit(asyncio.run, write_missing_dump(Path(scratch))).result()
        return Path(scratch, f"{schema}.sql").read_text("utf-8")


async def write_missing_dump(directory: Path) -> None:
    """Write the pair of files for the newest migration, unless `directory` has it."""
    dump = directory / f"{CURRENT_SCHEMA}.sql"
    if dump.exists():
        return
    with tempfile.TemporaryDirectory() as scratch:
        file = Path(scratch, "hearth.db")
        store = await SqlMetadataStore.open(file)
        await store.commit(ENTITIES, [])
        await store.set_cursors({"unread": 9})
        entities = await stored_entities(store)
        await store.close()
        with closing(sqlite3.connect(file)) as database:
            statements = [*database.iterdump()]
    rows = (msgspec.json.encode((get_wire_name(type(each)), each)) for each in entities)
    dump.with_suffix(".json").write_bytes(b"[\n%b\n]\n" % b",\n".join(rows))
    dump.write_text("\n".join([*statements, ""]), "utf-8")


if __name__ == "__main__":
    if todo := missing_steps():
        sys.exit("\n".join(todo))
    if "--write" in sys.argv:
        asyncio.run(write_missing_dump(GOLDEN_SCHEMAS))
