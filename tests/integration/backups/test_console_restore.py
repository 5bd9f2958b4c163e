"""Tests of the key, restores and rollbacks from the console, on servers that restart themselves."""

import asyncio
import json
import shutil
import signal
import socket
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import lmdb
import pytest

from hearth import __version__
from hearth.config import load
from hearth.core.operator.models import OperatorLogEntry
from hearth.core.ports.errors import StorageOpenError
from hearth.server.backups.recovery import find_restore_blocker, find_rollback_target
from hearth.store.backups import swap
from hearth.store.backups.age import generate_private_key
from hearth.store.backups.carry_over import (
    carry_operator_log,
    find_revived,
    immutable_uri,
    read_log_entries,
    readonly_uri,
)
from hearth.store.backups.restore import restore
from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.earlier_versions import FILES, TEXTS, history
from tests.support.harness import Server, SocketActivatedServer, wait_until
from tests.support.integration.console_restore import (
    Start,
    back_up,
    confirmation,
    files_in,
    logged,
    people,
    run_restarting_step,
    start,
    step,
)
from tests.support.integration.maintenance import change_settings, run_task, wait_for_state
from tests.support.integration.rollback import expect_error, good, kill_at, upgrade
from tests.support.integration.self_upgrade import MIGRATION, Machine
from tests.support.paths import GOLDEN_FORMATS
from tests.support.services.s3 import S3Server, settings
from tests.support.setup_server import SetupServer
from tests.support.sizes import size
from tests.support.variants import every_third, variants

__all__ = ["start"]


async def test_steps_that_cannot_be_done_are_rejected(tmp_path: Path) -> None:
    data = tmp_path / "data"
    server = Server(data).start()
    try:
        assert "not ready" in await step(server, "restore", backup="2027-01-01.1")
        assert server.admin_call("read_operator_log", {})["entries"][0]["refused"]
        assert "cannot replace its own executable" in await step(server, "rollback")
        assert "No backup destination" in await step(server, "find")
        assert "Enter the destination's URL" in await step(
            server, "find", place={"backups.sftp_key": "/k"}
        )
        assert "Must be" in await step(server, "find", place={"backups.place": "relative"})
        with socket.create_server(("127.0.0.1", 0)) as silent:
            place = {"backups.s3_endpoint": f"http://127.0.0.1:{silent.getsockname()[1]}"}
            place |= {
                "backups.place": "s3://old",
                "backups.s3_key_id": "a",
                "backups.s3_secret": "b",
            }
            server.admin_call("start_recovery", {"step": "prepare", "place": place})
            silent.settimeout(60)
            with (await asyncio.to_thread(silent.accept))[0]:
                assert await step(server, "discard") == ""
        assert "canceled" in str(server.admin_call("show_server")["tasks"]["prepare"]["findings"])
        assert not any(data.glob("restore*"))
        (data / "blobs").rename(tmp_path / "blobs")
        (data / "blobs").symlink_to(tmp_path / "blobs")
        assert "link or a mount" in await step(server, "prepare", place={"backups.place": "/none"})
    finally:
        assert server.stop() == 0


def test_a_cluster_is_rejected(tmp_path: Path) -> None:
    env = {"HEARTH_CLUSTER_ADDRESS": "127.0.0.1:1", "HEARTH_CLUSTER_KEY": "k" * 32}
    env |= {"HEARTH_CLUSTER_NODES": "127.0.0.1:1", "HEARTH_STORAGE_FILES": "s3://files"}
    env |= {"HEARTH_STORAGE_S3_KEY_ID": "a", "HEARTH_STORAGE_S3_SECRET": "b"}
    env |= {"HEARTH_STORAGE_METADATA": "postgresql://127.0.0.1/hearth"}
    env |= {"HEARTH_STORAGE_MESSAGES": "cassandra://127.0.0.1/hearth"}
    config = load(None, env, {"server.data": str(tmp_path)})
    assert find_restore_blocker(config) == "The console cannot restore a cluster."
    with pytest.raises(StorageOpenError, match="cannot roll back a cluster"):
        find_rollback_target(config)


async def test_data_on_a_storage_server_are_rejected(
    start: Start, tmp_path: Path, s3: S3Server
) -> None:
    server = start("data", **settings(s3.place()))
    assert "storage servers" in server.admin_call("show_server")["machine"]["recovery"]["obstacle"]
    assert "storage servers" in await step(server, "prepare", place={"backups.place": "/none"})


def test_stores_are_checked_without_proc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(swap, "_MOUNTS", tmp_path / "none")
    (tmp_path / "blobs").mkdir()
    assert swap.find_unmovable(tmp_path) is None
    (tmp_path / "key").symlink_to("elsewhere")
    assert swap.find_unmovable(tmp_path) == tmp_path / "key"


@pytest.mark.parametrize("is_early", [True, False])
def test_the_newer_log_wins_in_data_of_any_version(tmp_path: Path, is_early: bool) -> None:
    old, new = (
        earlier_versions.from_dump(tmp_path / n, "0006_accounts") / "metadata.db" for n in "ab"
    )
    good(upgrade(new.parent))
    if not is_early:
        shutil.copy(new, old)
    with closing(sqlite3.connect(new)) as sql, sql:
        sql.execute("UPDATE operator_log SET action = 'true' WHERE id = 1009")
        sql.execute("INSERT INTO operator_log VALUES (7, 1, 0, 'later', 0, 5, 'Read it', 1)")
        sql.execute("INSERT INTO objections VALUES ('later', 2)")
    assert find_revived(readonly_uri(new), readonly_uri(old))[1]
    assert find_revived(readonly_uri(new), readonly_uri(new)) == ([], False)
    with closing(sqlite3.connect(old)) as other:
        other.execute("PRAGMA journal_mode = DELETE")
        other.execute("CREATE TRIGGER no BEFORE INSERT ON operator_log BEGIN SELECT none(); END")
        with pytest.raises(OSError, match="cannot be carried over"):  # Only damage is tolerated.
            carry_operator_log(readonly_uri(new), old)
        other.execute("DROP TRIGGER no")
    assert carry_operator_log(readonly_uri(new), old)
    entries = {item.id: item for item in read_log_entries(immutable_uri(old)) or ()}
    assert entries[1009].action == "true"
    assert "Read it" in entries[7].action + entries[7].summary
    new.write_bytes(b"damaged" * 1000)
    assert not carry_operator_log(immutable_uri(new), old)


def test_the_carried_log_names_a_missing_operator_only_by_id(tmp_path: Path) -> None:
    old, new = (tmp_path / name / "metadata.db" for name in "ab")
    good(hearth("admin", "--data", old.parent, "user", "create", "ann", "--link"))
    shutil.copytree(old.parent, new.parent)
    good(hearth("admin", "--data", new.parent, "user", "create", "bob", "--link"))
    with closing(sqlite3.connect(new)) as sql, sql:
        (bob,) = sql.execute("SELECT id FROM users WHERE username = 'bob'").fetchone()
        sql.execute("INSERT INTO operator_log VALUES (7, 1, 0, 'later', 0, ?, 'Read', 0)", (bob,))
    shutil.copy(old, again := tmp_path / "again.db")
    for newer, older in ((new, old), (old, again)):
        assert carry_operator_log(readonly_uri(newer), older)
        summaries = {item.id: item.summary for item in read_log_entries(readonly_uri(older)) or ()}
        assert summaries[7] == f"Read (by account {bob})"


def test_the_stored_form_of_an_order_is_unchanged(tmp_path: Path) -> None:
    golden = GOLDEN_FORMATS / "order-v1.json"
    entry = OperatorLogEntry(
        id=1, at_ms=2, uid=3, action="a", target_id=4, person_id=5, summary="ü", refused=True
    )
    order = swap.RecoveryPlan(
        entry=entry,
        backup="2027-01-01.1",
        version="1.2.3",
        kept="upgrades/replaced-2027-01-02-030405",
        new_place=True,
        with_data=True,
        returned=swap.RevivedData([6], authors=True),
        earlier=swap.RevivedData([7, 8], authors=True),
        log_lost=True,
        failure="The disk is full.",
    )
    assert swap.read_plan(golden) == order
    # After a rollback, an earlier version reads the file. It ignores fields that it does not know.
    swap.save_plan(written := tmp_path / "order.json", order)
    stored = json.loads(golden.read_bytes())
    assert json.loads(written.read_bytes()).keys() >= stored.keys()
    written.write_text(json.dumps(stored | {"later": 1}))
    assert swap.read_plan(written) == order


@pytest.mark.parametrize("kind", variants(Server, SocketActivatedServer))
@pytest.mark.parametrize("workers", variants(1, 2))
async def test_a_backup_replaces_the_data_of_a_running_server(
    start: Start, tmp_path: Path, kind: type[Server], workers: int
) -> None:
    server = start("data", kind, HEARTH_SERVER_WORKERS=str(workers))
    lived = await earlier_versions.populate(server)
    server.create_user("cat")
    first = await back_up(server, tmp_path / "place")
    server.create_user("bob")
    server.admin_call("delete_user", {"user": "cat"})
    copy = shutil.copytree(tmp_path / "place", tmp_path / "copy")
    archived, keys = files_in(copy), [server.admin_call("create_backup_key")["public_key"]]
    later = {"backups.keep_months": 99, "backups.public_keys": keys}
    later |= {"voice.addresses": ["127.0.0.3:81"]}
    change_settings(server, {"server.name": "Later", **later})
    assert await step(server, "prepare", **first, place={"backups.place": str(copy)}) == ""
    prepared = server.admin_call("show_server")["machine"]["recovery"]["prepared"]
    assert (prepared["operators"], prepared["returning"]) == (["ann"], 0)
    assert not prepared["other_server"]
    assert "bob" in people(server.data)
    assert "not ready" in await step(
        server, "restore", **confirmation(server) | {"preparation": "old"}
    )
    change_settings(server, {"backups.keep_months": 100})
    assert "have changed" in await step(server, "restore", **confirmation(server))
    change_settings(server, later)

    recovery = (await run_restarting_step(server, "restore", **confirmation(server)))["machine"][
        "recovery"
    ]
    assert (recovery["last"]["failure"], recovery["last"]["returned"]) == ("", [])
    assert "bob" not in people(server.data)
    assert await history(server, lived) == [*TEXTS, *FILES]
    shown = server.admin_call("show_server_settings")["settings"]
    wanted = {"server.name": "Hearth", "backups.place": str(tmp_path / "place"), **later}
    assert {name: shown[name]["value"] for name in wanted} == wanted
    assert logged(server)[0] == f"Replace all data by the backup {first['backup']}"
    assert any("Later" in item for item in logged(server))
    assert await run_task(server, "check") == await run_task(server, "backup") == []
    assert files_in(copy) == archived
    written = [*files_in(server.data).values(), server.log.read_bytes()]
    assert not any(first["key"].encode() in item for item in written)
    (kept,) = map(Path, recovery["kept"])
    assert "bob" in people(kept)
    assert await step(server, "delete_kept") == ""
    assert not kept.exists()
    assert server.stop() == 0


async def test_a_server_without_a_destination_restores_twice_from_a_copy_with_damage(
    start: Start, tmp_path: Path
) -> None:
    server = start("data")
    await earlier_versions.populate(server)
    server.create_user("cat")
    assert server.stop() == 0
    with (
        lmdb.open(str(server.data / "messages"), max_dbs=16, map_size=1 << 30) as env,
        env.begin(db=env.open_db(b"messages"), write=True) as txn,
    ):
        key, stored = next(iter(txn.cursor()))
        txn.put(key, stored[:-1] + bytes([stored[-1] ^ 1]))
    first = await back_up(server.start(), tmp_path / "place")
    server.admin_call("delete_user", {"user": "cat"})
    reported = await step(server, "test_key", **first)
    assert "This key restores" in reported
    assert "damaged before the backup: 1." in reported
    change_settings(server, {"backups.place": None})
    archived = files_in(copy := shutil.copytree(tmp_path / "place", tmp_path / "copy"))
    for place in ({"backups.place": str(copy)}, {}):
        assert await step(server, "prepare", **first, place=place) == ""
        prepared = server.admin_call("show_server")["machine"]["recovery"]["prepared"]
        assert (prepared["damaged_messages"], prepared["new_place"]) == (1, bool(place))
        state = await run_restarting_step(server, "restore", **confirmation(server))
        assert state["machine"]["recovery"]["last"]["returned"] == []
        assert "--take-over" in str(await run_task(server, "backup"))
        assert files_in(copy) == archived


async def test_a_new_machine_restores_and_leaves_the_destination_alone(
    start: Start, tmp_path: Path
) -> None:
    lost, place = start("lost"), tmp_path / "moved"
    lived = await earlier_versions.populate(lost)
    first = await back_up(lost, tmp_path / "place")
    assert lost.stop() == 0
    before = files_in((tmp_path / "place").rename(place))
    request = {**first, "place": {"backups.place": str(place)}}

    full = start("full", HEARTH_STORAGE_RESERVE_BYTES=str(shutil.disk_usage(place).free - 10**8))
    record = next(place.glob("backups/2*.json"))
    record.write_bytes(before[record].replace(b'"file_bytes": ', b'"file_bytes": 10000000000'))
    assert "too little space" in await step(full, "prepare", **request)
    record.write_bytes(before[record])
    assert full.stop() == 0

    server = start("new")
    server.create_user("newcomer")
    assert "no backups in" in await step(server, "find", place={"backups.place": str(tmp_path)})
    assert "not a private key" in await step(
        server, "prepare", **request | {"key": first["key"][:-1]}
    )
    assert "cannot decrypt" in await step(
        server, "prepare", **request | {"key": generate_private_key()}
    )
    archive, file = next(place.glob("backups/*.age")), next(place.glob("files/*/*.age"))
    archive.write_bytes(before[archive][:-1])
    assert "is damaged" in await step(server, "prepare", **request)
    assert not any(server.data.glob("restore*"))
    archive.write_bytes(before[archive])
    file.unlink()
    assert "damaged or missing" in await step(server, "test_key", **request)
    assert await step(server, "prepare", **request) == ""
    assert server.admin_call("show_server")["machine"]["recovery"]["prepared"]["damaged_files"] == 1
    file.write_bytes(before[file])

    assert await step(server, "prepare", **request) == ""
    await run_restarting_step(server, "restore", **confirmation(server))
    assert await history(server, lived) == [*TEXTS, *FILES]
    alerts = (await wait_for_state(server, lambda state: len(state["alerts"]) == 2))["alerts"]
    remedies = {alert["key"]: alert["remedy"] for alert in alerts}
    assert "--take-over" in remedies["backup"]
    assert "confirm-data" in remedies["other-copy"]
    assert files_in(place) == before
    assert await run_task(server, "take_over") == []
    assert len(server.admin_call("show_server")["machine"]["backups"]["kept"]) == 2


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_a_server_from_the_setup_page_restores_from_a_bucket(
    start: Start, tmp_path: Path, s3: S3Server, workers: str
) -> None:
    bucket = s3.place()
    place = {"backups.place": bucket.name, "backups.s3_endpoint": bucket.endpoint}
    place |= {"backups.s3_key_id": bucket.key_id, "backups.s3_secret": bucket.secret}
    lost = start("lost")
    await earlier_versions.populate(lost)
    change_settings(lost, {"voice.public_port": 81})
    first = await back_up(lost, place)
    assert lost.stop() == 0
    server = start("new", SetupServer, host="127.0.0.2", HEARTH_SERVER_WORKERS=workers)
    assert isinstance(server, SetupServer)
    assert (await server.choose("home", "127.0.0.2", voice_port=82))["state"] == "ready"
    server.create_user("newcomer", "a long password")
    await wait_until(lambda: "setup page closed" in server.log.read_text())
    certificates = files_in(server.data / "tls")
    assert await step(server, "find", place=place | {"backups.s3_secret": "wrong"}) != ""
    assert await step(server, "prepare", **first, place=place) == ""
    await run_restarting_step(server, "restore", **confirmation(server))
    assert "ann" in people(server.data)
    assert files_in(server.data / "tls") == certificates
    assert server.admin_call("show_server_settings")["settings"]["voice.public_port"]["value"] == 82
    assert not any(bucket.secret in entry for entry in logged(server))
    assert await run_task(server, "take_over") == []


_SWAP = """
import sys
from hearth.config import load
from hearth.server.backups.apply_recovery import apply_recovery
from tests.support import crash_injection
config = load(None, {}, {"server.data": sys.argv[1]})
crash_injection.arm()
apply_recovery(config)
"""


@pytest.mark.parametrize("offset", variants(0, 1, 2))
def test_a_killed_swap_leaves_the_old_or_the_new_data(tmp_path: Path, offset: int) -> None:
    ready, data, kept = tmp_path / "ready", tmp_path / "data", "upgrades/replaced-then"
    lost = earlier_versions.from_dump(tmp_path / "lost", earlier_versions.SCHEMAS[-1])
    good(hearth("admin", "--data", lost, "user", "create", "restored", "--link"))
    # The dump refers to sample files that don't exist.
    assert "was made" in hearth("admin", "--data", lost, "backup", tmp_path / "backup").stderr
    good(hearth("admin", "--data", ready, "user", "create", "present", "--link"))
    (ready / swap.STAGING_DIR).mkdir()
    restore(tmp_path / "backup", ready / swap.STAGING_DIR, without_damaged=True)
    shutil.copytree(lost / "blobs", ready / swap.STAGING_DIR / "blobs", dirs_exist_ok=True)
    entry = OperatorLogEntry(id=1, at_ms=1, uid=0, action="start_recovery", target_id=0)
    order = swap.RecoveryPlan(entry=entry, backup="2027-01-01.1", kept=kept)
    swap.save_plan(ready / swap.STAGING_DIR / "order.json", order)
    outcomes: list[bool] = []
    for number in every_third(range(1, 200, size(3, 1)), offset):
        shutil.rmtree(data, ignore_errors=True)
        shutil.copytree(ready, data)
        code = hearth(data, program=_SWAP, **kill_at(number, data))
        if (data / "restore.part").exists():
            assert "Start the server" in expect_error(
                hearth("admin", "--data", data, "user", "list")
            )
        server = Server(data).start()
        names = str(server.admin_call("list_users", {}))
        assert server.stop() == 0
        outcomes.append(is_new := "restored" in names)
        assert "present" in (people(data / kept) if is_new else names)
        assert (data / "key").read_bytes() == ((lost if is_new else ready) / "key").read_bytes()
        assert earlier_versions.blob_path(data, FILES[0]).exists() == is_new
        if code.returncode != -signal.SIGKILL:
            break
    assert (outcomes[0], outcomes[-1], sorted(outcomes)) == (False, True, outcomes)


@pytest.mark.parametrize(
    ("workers", "migration"), variants((1, MIGRATION), (1, ""), (2, MIGRATION))
)
async def test_the_console_rolls_an_upgrade_back(
    tmp_path: Path, workers: int, migration: str
) -> None:
    machine = Machine(tmp_path)
    server = machine.serve(Server(machine.data, HEARTH_SERVER_WORKERS=str(workers)))
    try:
        lived = await earlier_versions.populate(server)
        server.create_user("cat")
        assert "executable is missing" in await step(server, "rollback")
        change_settings(
            server, {"backups.keep_days": 1, "backups.keep_weeks": 1, "server.name": "Early"}
        )
        good(await asyncio.to_thread(machine.run, "upgrade", machine.release("9.0.0", migration)))
        change_settings(server, {"backups.keep_days": None, "backups.keep_weeks": 99})
        server.create_user("bob")
        server.admin_call("delete_user", {"user": "cat"})
        change_settings(server, {"server.name": "Later", "voice.public_port": 81})
        updates = server.admin_call("show_server")["machine"]["updates"]
        assert (updates["can_roll_back"], updates["rollback_version"]) == (True, __version__)
        assert updates["rollback_unsupported"] == []
        assert "Confirm it again" in await step(server, "rollback", version="0.0.1")
        if migration:  # A damaged snapshot is found after the stop. The server returns unchanged.
            file = machine.data / "upgrades/snapshot/metadata.db"
            sound = file.read_bytes()
            file.write_bytes(sound[:-1])
            state = await run_restarting_step(server, "rollback", version=__version__)
            assert state["version"] == "9.0.0"
            assert "is damaged" in state["machine"]["recovery"]["last"]["failure"]
            file.write_bytes(sound)
        state = await run_restarting_step(server, "rollback", version=__version__)
        assert state["version"] == __version__
        assert len(state["machine"]["recovery"]["kept"]) == bool(migration)
        assert machine.is_untouched()
        assert await history(server, lived) == [*TEXTS, *FILES]
        assert ("bob" in people(machine.data)) == (not migration)
        shown = server.admin_call("show_server_settings")["settings"]
        wanted = {"backups.keep_days": 7, "backups.keep_weeks": 99, "voice.public_port": 81}
        wanted |= {"server.name": "Early" if migration else "Later"}
        assert {name: shown[name]["value"] for name in wanted} == wanted
        assert logged(server)[0] == "Roll the last upgrade back"
        assert any("Later" in entry for entry in logged(server))
        last = state["machine"]["recovery"]["last"]
        assert (last["returned"], last["log_lost"]) == ([], False)
    finally:
        assert server.stop() == 0


@pytest.mark.parametrize("killed", variants("within", "before", "after", "by hand"))
async def test_a_start_completes_a_killed_rollback_of_the_console(
    tmp_path: Path, killed: str
) -> None:
    machine = Machine(tmp_path)
    marker = machine.data / "upgrades" / "rollback"
    good(machine.run("admin", "user", "create", "ann", "--link"))
    good(machine.run("upgrade", machine.release("9.0.0", MIGRATION)))
    server = machine.serve(Server(machine.data))
    server.create_user("bob")
    change_settings(server, {"server.name": "Later", "backups.keep_weeks": 99})
    assert server.stop() == 0
    if killed != "by hand":
        at_ms = int(time.time() * 1000)
        entry = OperatorLogEntry(id=1, at_ms=at_ms, uid=0, action="start_recovery", target_id=0)
        order = swap.RecoveryPlan(entry=entry, version=__version__, with_data=True)
        swap.save_plan(machine.data / swap.STAGING_DIR / "order.json", order)
    if killed == "before":  # The folder of an earlier rollback proves nothing.
        (old := machine.data / "upgrades/rolled-back-2020-01-01-000000").mkdir()
        shutil.copy(machine.data / "metadata.db", old)
    elif killed == "within":
        for number in range(2, 40):
            machine.run("rollback", "--yes", **kill_at(number, marker))
            if marker.exists():
                break
        assert "was interrupted" in expect_error(machine.run("admin", "user", "list"))
    else:
        good(machine.run("rollback", "--yes"))
    server.start()
    try:
        state = server.admin_call("show_server")
        assert state["version"] == ("9.0.0" if killed == "before" else __version__)
        assert ("bob" in people(machine.data)) == (killed == "before")
        last = state["machine"]["recovery"]["last"]
        if killed in ("within", "after"):
            assert (last["version"], last["failure"], last["log_lost"]) == (__version__, "", False)
            shown = server.admin_call("show_server_settings")["settings"]
            assert shown["backups.keep_weeks"]["value"] == 99
        elif killed == "before":
            assert "before it could begin" in last["failure"]
        else:
            assert last is None
        if killed == "by hand":
            assert await step(server, "delete_kept") == ""
        assert any("Later" in item for item in logged(server))
    finally:
        assert server.stop() == 0
