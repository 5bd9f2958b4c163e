"""Restores and rollbacks preserve objections and backups, and report every failure."""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.config import load
from hearth.core.imports.authors import ALL_GUILDS, hash_author_id
from hearth.core.operator.models import OperatorLogEntry
from hearth.server.backups.apply_recovery import resume_recovery
from hearth.server.backups.schedule import BACKUP_STATE_FILE
from hearth.store.backups import swap
from hearth.store.backups.age import generate_private_key
from hearth.store.backups.carry_over import find_revived, readonly_uri
from hearth.store.backups.swap import LAST_RESULT_FILE, STAGING_DIR, RecoveryPlan
from hearth.store.data_directory import PLAN_FILE
from hearth.store.upgrades.snapshot import REPORT_FILE
from tests.contract.dumps import CURRENT_SCHEMA
from tests.support import earlier_versions
from tests.support.harness import Server, wait_until
from tests.support.integration.backups import entry_of_now
from tests.support.integration.console_restore import (
    Start,
    back_up,
    confirmation,
    run_restarting_step,
    start,
    step,
)
from tests.support.integration.rollback import good
from tests.support.integration.self_upgrade import MIGRATION, Machine

__all__ = ["start"]


def run(data: Path, statement: str, *values: Any) -> list[Any]:
    with closing(sqlite3.connect(data / "metadata.db")) as sql, sql:
        return sql.execute(statement, values).fetchall()


def objections(data: Path) -> dict[str, int]:
    return dict(run(data, "SELECT mark, state FROM objections"))


def concluded(data: Path, entry: OperatorLogEntry) -> RecoveryPlan:
    """Return the note that a start leaves after a rollback from the console."""
    swap.save_plan(
        data / STAGING_DIR / PLAN_FILE, RecoveryPlan(entry=entry, version="1", with_data=True)
    )
    resume_recovery(load(None, {}, {"server.data": str(data)}))
    last = swap.read_plan(data / LAST_RESULT_FILE)
    assert last is not None
    return last


@pytest.mark.parametrize("is_same_server", [True, False])
def test_a_swap_keeps_the_stricter_objections(tmp_path: Path, is_same_server: bool) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", CURRENT_SCHEMA)
    run(data, "DELETE FROM objections")
    stage = shutil.copytree(data, tmp_path / "stage").rename(data / STAGING_DIR)
    run(stage, "INSERT INTO objections VALUES ('raised', 1), ('strict', 2)")
    run(data, "INSERT INTO objections VALUES ('raised', 2), ('strict', 1), ('new', 1)")
    if not is_same_server:
        (stage / "key").write_bytes(b"k" * 32)
    swap.save_plan(
        stage / PLAN_FILE, order := RecoveryPlan(entry=entry_of_now(), kept="upgrades/replaced-1")
    )
    swap.commit(data, order)
    swap.finish(data)
    newer = {"raised": 2, "new": 1} if is_same_server else {}
    assert objections(data) == {"raised": 1, "strict": 2} | newer


def test_a_kept_objection_warns_only_if_its_author_is_back(tmp_path: Path) -> None:
    old, new = (earlier_versions.from_dump(tmp_path / name, CURRENT_SCHEMA) for name in "ab")
    stores, key = (readonly_uri(new / "metadata.db"), readonly_uri(old / "metadata.db")), bytes(32)
    run(new, "INSERT INTO objections VALUES (?, 2)", hash_author_id(key, ALL_GUILDS, 77))
    assert (find_revived(*stores, key)[1], find_revived(*stores)[1]) == (False, True)
    run(old, "UPDATE imported_authors SET foreign_id = 77, state = 0")
    run(new, "DELETE FROM imported_authors")  # The community is deleted.
    assert find_revived(*stores, key)[1]


def test_a_rollback_keeps_objections(tmp_path: Path) -> None:
    machine = Machine(tmp_path)
    good(machine.run("admin", "user", "create", "ann", "--link"))
    good(machine.run("upgrade", machine.release("9.0.0", MIGRATION)))
    server = machine.serve(Server(machine.data))
    server.create_user("bob")
    assert server.stop() == 0
    run(machine.data, "INSERT INTO objections VALUES ('new', 2)")
    good(machine.run("rollback", "--yes"))
    assert not any(machine.data.glob("*.rollback*"))
    assert run(machine.data, "SELECT username FROM users") == [("ann",)]
    assert objections(machine.data) == {"new": 2}
    assert not concluded(machine.data, replace(entry_of_now(), at_ms=0)).returned.authors


@pytest.mark.parametrize("damaged", ["nothing", "settings", "file"])
def test_a_rollback_that_loses_the_settings_pauses_backups(tmp_path: Path, damaged: str) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", CURRENT_SCHEMA)
    run(data, "DELETE FROM stored_settings")
    (kept := data / "upgrades/rolled-back-2999-01-01-000000").mkdir(parents=True)
    shutil.copy(data / "metadata.db", kept)
    if damaged == "settings":
        run(kept, "INSERT INTO stored_settings VALUES (1, 1, ?)", bytes(64))
    elif damaged == "file":
        (kept / "metadata.db").write_bytes(b"damaged" * 1000)
    (data / BACKUP_STATE_FILE).parent.mkdir()
    (data / BACKUP_STATE_FILE).write_text("{}")
    last = concluded(data, entry_of_now())
    assert (last.settings_lost, last.log_lost) == (damaged != "nothing", damaged == "file")
    assert (data / BACKUP_STATE_FILE).exists() == (damaged == "nothing")


@pytest.mark.parametrize(
    "report", ['{"objections_lost":false}', '{"objections_lost":true}', "{}", "{", None]
)
def test_the_report_of_a_rollback_tells_of_objections(tmp_path: Path, report: str | None) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", CURRENT_SCHEMA)
    (kept := data / "upgrades/rolled-back-2999-01-01-000000").mkdir(parents=True)
    shutil.copy(data / "metadata.db", kept)
    run(kept, "INSERT INTO objections VALUES ('new', 2)")
    if report is not None:
        (kept / REPORT_FILE).write_text(report)
    assert concluded(data, entry_of_now()).returned.authors == ("false" not in (report or ""))
    assert "new" not in objections(data)  # Only the command copies them.


@pytest.mark.parametrize("is_done", [False, True])
async def test_a_start_marks_an_abandoned_order_as_failed(tmp_path: Path, is_done: bool) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", CURRENT_SCHEMA)
    order = RecoveryPlan(entry=entry_of_now(), backup="2027-01-01.1", kept="upgrades/replaced-1")
    swap.save_plan(data / STAGING_DIR / PLAN_FILE, order)
    if is_done:
        (data / order.kept).mkdir(parents=True)
        swap.record_abandoned(data)
        assert not (data / LAST_RESULT_FILE).exists()
        return
    server = Server(data).start()
    try:
        await wait_until(lambda: run(data, "SELECT 1 FROM operator_log WHERE id = 1 AND refused"))
        last = server.admin_call("show_server")["machine"]["recovery"]["last"]
        assert "before it could begin" in last["failure"]
    finally:
        assert server.stop() == 0


async def test_a_restore_survives_a_wrong_key_and_keeps_accounts_deleted(
    start: Start, tmp_path: Path
) -> None:
    server, names = start("data"), [f"gone{number:03}" for number in range(3)]
    for name in ("ann", *names):
        server.admin_call("create_user", {"username": name})
    first = await back_up(server, tmp_path / "place")
    for name in names:
        server.admin_call("delete_user", {"user": name})
    before = objections(server.data)
    assert len(before) == len(names)
    assert await step(server, "prepare", **first) == ""
    ready = confirmation(server)
    assert "cannot decrypt" in await step(
        server, "prepare", **first | {"key": generate_private_key()}
    )
    assert confirmation(server) == ready
    last = (await run_restarting_step(server, "restore", **ready))["machine"]["recovery"]["last"]
    assert objections(server.data) == before
    assert (last["returned"], last["returned_count"]) == ([], 0)
    assert not last["authors_returned"]
    assert run(server.data, "SELECT count(*) FROM accounts WHERE disabled = 3") == [(len(names),)]
