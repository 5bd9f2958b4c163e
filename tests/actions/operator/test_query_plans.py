"""A deletion, an export or a takeover reaches every SQL row through an index.

These checks are fast, and also run in a cluster. `sweeps/test_growth.py` covers all operations.
"""

import re
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.operator.export_contents import write_export
from hearth.core.moderation.reports.models import QuotedMessage, Report
from hearth.core.notifications.models import Decision
from hearth.server.jobs import CLEANUP_JOBS, EMAIL_JOBS, LOG_JOBS
from hearth.server.scheduler import JobScope
from hearth.store.metadata.schema import TABLES
from hearth.store.sql.database import SqlConnection, Value
from hearth.store.sql.migrate import load_migrations, split_statements
from hearth.store.sql.postgres import PostgresConnection, PostgresEngine
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.erasure import Scene
from tests.support.actions.imported_guild import EVE, ImportedGuild
from tests.support.actions.push import DeviceEnv
from tests.support.growth.plans import find_scans

QUEUES = {"author_sweeps"}
"""Tables that hold only unfinished work."""

WORK_LISTS = QUEUES | {"alerts", "ban_sweeps", "cursors", "guild_exports", "harvests", "objections"}
WORK_LISTS |= {
    "open_polls",
    "origins",
    "outbox",
    "owner_actions",
    "retention_rules",
    "guest_visits",
}
"""Tables with a row for each piece of a job's work, as opposed to each account or channel."""

SERVICES = {"unread", "attachments", "crossposts", "notifications", "copies", "imports"}
SERVICES |= {"alerts", "digests"}
"""Jobs that never return."""

COORDINATOR_SWEEPS = {"old-rows", "passkey-alert", "scrub"}
"""Hourly passes over the whole server."""


def scanned_tables(connection: SqlConnection, sql: str, parameters: Sequence[Value]) -> set[str]:
    if isinstance(connection, SqliteConnection):
        return find_scans(connection._raw, sql, parameters)
    connection.execute("SET LOCAL enable_seqscan = off")
    return {*re.findall(r"Seq Scan on (\w+)", str(connection.all(f"EXPLAIN {sql}", parameters)))}


@contextmanager
def record_statements() -> Generator[dict[str, Sequence[Value]]]:
    statements: dict[str, Sequence[Value]] = {}

    def recording(method: Any) -> Any:
        def run(connection: Any, sql: str, parameters: Sequence[Value] = ()) -> Any:
            if sql.startswith(("SELECT", "UPDATE", "DELETE", "WITH")):
                statements[sql] = parameters
            return method(connection, sql, parameters)

        return run

    def recording_bulk(method: Any) -> Any:
        def run(connection: Any, columns: Any, source: str, parameters: Any = ()) -> Any:
            statements[f"SELECT {', '.join(columns)} {source}"] = parameters
            return method(connection, columns, source, parameters)

        return run

    with pytest.MonkeyPatch.context() as patch:
        for kind, prefix in ((SqliteConnection, ""), (PostgresConnection, "request_")):
            patch.setattr(kind, f"{prefix}bulk", recording_bulk(getattr(kind, f"{prefix}bulk")))
            for name in ("execute", f"{prefix}one", f"{prefix}all"):
                patch.setattr(kind, name, recording(getattr(kind, name)))
        yield statements


async def test_every_foreign_key_has_an_index(app: AppHarness) -> None:
    def find_cascade_scans(connection: SqlConnection) -> set[tuple[str, str]]:
        found: set[tuple[str, str]] = set()
        for table in TABLES:
            key = " AND ".join(f"{column} = ?" for column in table.key)
            sql = f"DELETE FROM {table.name} WHERE {key}"
            scanned = scanned_tables(connection, sql, [None] * len(table.key))
            found |= {(table.name, child) for child in scanned}
        return found

    metadata: Any = app.leader.metadata
    assert await metadata._database.write(find_cascade_scans) == set()


async def test_a_takeover_scans_no_large_table(app: AppHarness, tmp_path: Path) -> None:
    runtime: Any = app.leader
    runtime.settings.data = tmp_path
    jobs = [j for j in (*LOG_JOBS, *CLEANUP_JOBS, *EMAIL_JOBS) if j.scope is not JobScope.PROCESS]
    jobs = [job for job in jobs if not job.name.startswith("search")]  # It has its own databases.
    with record_statements() as statements:
        for job in jobs:
            if job.recover is not None:
                await job.recover(runtime, runtime.jobs.partitions)
            if job.run is not None and job.name not in SERVICES | COORDINATOR_SWEEPS:
                await job.run(runtime)
    scans = await runtime.metadata._database.write(
        lambda c: {sql: scanned_tables(c, sql, values) for sql, values in statements.items()}
    )
    assert any("FROM members" in sql for sql in statements)
    found = [f"{tables}: {sql}" for sql, tables in scans.items() if tables - WORK_LISTS]
    assert not found, "\n".join(found)


async def test_exports_and_purges_scan_no_table(app: AppHarness, tmp_path: Path) -> None:
    await Scene(app).write()
    await DeviceEnv(app).add(BOB)
    await app.call("create_application", BOB, {"name": "helper"})
    imported = await ImportedGuild.open(app)
    await imported.write(EVE)
    await imported.steer("assign", BOB)
    await app.run_job(sweep_all)
    with record_statements() as statements:
        await write_export(app.leader_of(BOB), BOB, tmp_path / "export.zip")
        await operate(app, "delete_user", user=str(BOB), purge=True)
        if app.leader.log.lookup is not None:  # Otherwise, it reads the whole guild.
            await app.run_job(sweep_all)
    assert any("report_authors" in sql for sql in statements)
    metadata: Any = app.leader.metadata
    scans = await metadata._database.write(
        lambda c: {sql: scanned_tables(c, sql, values) for sql, values in statements.items()}
    )
    found = [f"{tables}: {sql}" for sql, tables in scans.items() if tables - QUEUES]
    assert not found, "\n".join(found)


async def test_the_migration_indexes_existing_rows(app: AppHarness) -> None:
    metadata: Any = app.leader.metadata
    quotes = tuple(
        QuotedMessage(id=1, author_id=id, author_name="🌱", content=',"author_id":7,')
        for id in (BOB, 1 << 62, BOB)
    )
    report = Report(id=1, guild_id=GUILD, reporter_id=ANN, user_id=BOB, category="spam")
    await metadata.commit([report, replace(report, id=2, context=quotes)], [])
    sent = Decision(message_id=1, channel_id=TEXT, guild_id=0, at_ms=0, result="sent", rule="dm")
    await metadata.add_decisions({ANN: [sent], BOB: [replace(sent, result="waiting")]})
    (migration,) = (item for item in load_migrations() if item.name == "0055_partitions")

    def backfill(connection: SqlConnection) -> list[Any]:
        engine = SqliteEngine if isinstance(connection, SqliteConnection) else PostgresEngine
        connection.execute("DELETE FROM report_authors")
        connection.execute("DELETE FROM waiting_users")
        for statement in split_statements(migration.sql, engine.keywords):
            if statement.startswith("INSERT"):
                connection.execute(statement)
        return connection.all("SELECT * FROM report_authors ORDER BY author_id")

    assert await metadata._database.write(backfill) == [(2, BOB), (2, 1 << 62)]
    assert await metadata.list_waiting_users({5}) == [BOB]
