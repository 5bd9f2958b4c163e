"""The snapshot before a migration and `hearth rollback`, on data of all earlier versions."""

import asyncio
import json
import os
import random
import shutil
import signal
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from itertools import count
from pathlib import Path

import msgspec
import pytest

from hearth import __version__
from hearth.commands.config import load_config
from hearth.commands.doctor.upgrades import check_versions
from hearth.core.moderation.retention.models import GRACE_MS, MIN_WALL_MS
from hearth.core.operator.releases import MIN_ROLLBACK_FORMAT
from hearth.core.ports.errors import StorageOpenError
from hearth.server.backups.recovery import find_rollback_target
from hearth.server.bootstrap import open_runtime
from hearth.server.storage.files import open_files
from hearth.server.upgrades.snapshot_expiry import run_snapshot_expiry
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.backends import import_postgres
from hearth.store.sql.migrate import load_migrations, migrate
from hearth.store.sql.postgres_connection import connect, parse_postgres_url
from hearth.store.sql.postgres_copy import copy_from_sqlite
from hearth.store.suspicion import SUSPICION_FILE
from hearth.store.upgrades.executable import Executable, PreviousVersion
from hearth.store.upgrades.snapshot import SCRATCH_DIR, read_last_upgrade
from tests.support import earlier_versions, fork_server
from tests.support.cli import hearth, hearth_in_terminal
from tests.support.earlier_versions import (
    FILES,
    ROLLBACK_SCHEMAS,
    SCHEMAS,
    TEXTS,
    blob_path,
    content_hashes,
    history,
)
from tests.support.harness import PASSWORD, Gateway, Server, wait_until
from tests.support.integration.rollback import (
    expect_error,
    good,
    kept_in,
    kill_at,
    rollback,
    upgrade,
)
from tests.support.services import postgres as databases
from tests.support.services.s3 import S3Server
from tests.support.services.s3 import settings as bucket_settings
from tests.support.sizes import size
from tests.support.variants import every_third, rotating, variants

TOO_OLD = [name for name in SCHEMAS if name not in ROLLBACK_SCHEMAS]
TOO_OLD_FORMATS = [n for n in earlier_versions.OLDER_FORMATS if n < MIN_ROLLBACK_FORMAT]


@pytest.fixture
def data(tmp_path: Path) -> Path:
    """Return a data directory in the oldest format that a rollback writes."""
    earlier_versions.unpack_old_data(tmp_path / "data")
    return tmp_path / "data"


@pytest.fixture
def server(data: Path) -> Iterator[Server]:
    created = Server(data)
    yield created
    if created.process is not None:
        created.kill()


def names(data: Path) -> set[str]:
    return {str(path.relative_to(data)) for path in data.rglob("*")} - {"lock", SUSPICION_FILE}


# The way there and back


@pytest.mark.parametrize("schema", [TOO_OLD[0], *map(rotating, TOO_OLD[1:-1]), TOO_OLD[-1]])
async def test_an_older_snapshot_is_only_a_backup(tmp_path: Path, schema: str) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", schema)
    config, old = load_config(None, str(data)), content_hashes(data)
    async with open_runtime(config):
        pass
    new, files = content_hashes(data), names(data)
    assert new != old
    advice = f"hearth admin restore {data}/upgrades/snapshot --data NEW"
    assert advice in expect_error(rollback(data))
    assert advice in check_versions(config)[1].text
    assert (content_hashes(data), names(data)) == (new, files)
    good(hearth("admin", "restore", data / "upgrades/snapshot", "--data", tmp_path / "other"))
    assert content_hashes(tmp_path / "other") == old


@pytest.mark.parametrize("schema", [TOO_OLD[-1], ROLLBACK_SCHEMAS[0]])
async def test_the_console_rolls_back_only_to_a_recent_format(
    tmp_path: Path, schema: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", schema)
    config = load_config(None, str(data))
    async with open_runtime(config):
        pass
    record = read_last_upgrade(data)
    assert record is not None
    previous = PreviousVersion("0.1.0", record.before, sha256="", successor="")
    monkeypatch.setenv("HEARTH_EXECUTABLE", str(tmp_path / "hearth"))
    monkeypatch.setattr(Executable, "previous", lambda _: previous)
    if schema in TOO_OLD:
        with pytest.raises(StorageOpenError, match=r"cannot be rolled back.*hearth admin restore"):
            find_rollback_target(config)
    else:
        assert find_rollback_target(config)[1] == previous


@pytest.mark.parametrize("schema", ROLLBACK_SCHEMAS)
async def test_data_of_each_recent_version_go_there_and_back(tmp_path: Path, schema: str) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", schema)
    config, old = load_config(None, str(data)), content_hashes(data)
    async with open_runtime(config):
        pass
    new = content_hashes(data)
    assert new != old
    assert "No messages, accounts or communities have changed" in good(rollback(data))
    assert content_hashes(data) == old
    assert content_hashes(kept_in(data)) == new
    async with open_runtime(config):
        pass
    assert content_hashes(data) == new


async def test_a_rollback_keeps_and_names_what_was_written_since(
    data: Path, server: Server, tmp_path: Path
) -> None:
    lived, old = json.loads((data / "lived.json").read_bytes()), content_hashes(data)
    server.start()
    assert blob_path(data / "upgrades/snapshot", FILES[0]).samefile(blob_path(data, FILES[0]))
    assert await history(server, lived) == [*TEXTS, *FILES]
    bot, messages = (
        earlier_versions.bot_client(server, lived),
        f"/channels/{lived['channel']}/messages",
    )
    gateway = await bot.connect()
    page = (await bot.get(messages)).body
    await bot.delete(f"{messages}/{page[0]['id']}")
    await bot.patch(f"{messages}/{page[2]['id']}", {"content": "edited"})
    await bot.put(f"{messages}/{page[3]['id']}/reactions/🔥/@me")
    await bot.post(messages, {"content": "later\n\x1b[31m"})
    await earlier_versions.send_file(bot, lived["channel"], b"a later file")
    server.create_user("bob")
    later = await history(server, lived)
    assert "The server is running" in expect_error(rollback(data))
    assert server.stop() == 0
    await bot.close()
    blob_path(data, FILES[1]).unlink()  # The hourly job does this, because its message is deleted.

    output = good(rollback(data))
    assert content_hashes(data) == old
    assert (
        "- messages: 2 new, 1 changed, 1 deleted\n- reactions: 1 new\n- accounts: 1 new\n" in output
    )
    assert f"kept as a backup in {kept_in(data)}" in output
    lines = map(json.loads, (kept_in(data) / "messages.jsonl").read_text().splitlines())
    assert [(line["change"], line["author"], line["content"]) for line in lines] == [
        ("changed", "scribe", "edited"),
        ("new", "scribe", "later\n\x1b[31m"),
        ("new", "scribe", ""),
    ]
    assert "nothing to roll back" in expect_error(rollback(data))

    server.start()
    assert await history(server, lived) == [*TEXTS, *FILES]
    assert server.admin_call("check_storage")["faults"] == []
    again = await Gateway.open(server)
    await again.send(6, {"token": bot.token, "session_id": gateway.session_id, "seq": gateway.seq})
    await again.other(9)  # Clients must load everything anew.
    await again.close()
    server.stop()

    other = Server(tmp_path / "other")
    good(hearth("admin", "restore", kept_in(data), "--data", other.data))
    assert await history(other.start(), lived) == later
    other.stop()


def test_a_rollback_after_a_crash_keeps_the_last_writes(data: Path, server: Server) -> None:
    old = content_hashes(data)
    server.start().create_user("bob")
    server.admin_call("create_user", {"username": "cat"})
    server.kill()
    assert (data / "metadata.db-wal").stat().st_size
    assert "- accounts: 2 new" in good(rollback(data))
    assert content_hashes(data) == old


def test_a_rollback_names_the_version_and_keeps_a_new_token(data: Path) -> None:
    (data / "version").write_text("0.0.9\n")
    good(hearth("admin", "--data", data, "bot", "token", "scribe"))
    assert (data / "version").read_text() == f"{__version__}\n"
    output = good(rollback(data))
    assert "Kept from the newer data: session revocations, bot tokens." in output
    assert "Now start version 0.0.9." in output
    assert "objections" not in output
    assert (data / "version").read_text() == "0.0.9\n"


def test_a_rollback_names_its_consequences_before_it_asks(tmp_path: Path) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", "0076_login_codes")
    good(upgrade(data))
    with closing(sqlite3.connect(data / "metadata.db")) as sql, sql:
        sql.execute("DELETE FROM bans")
    new, files = content_hashes(data), names(data)
    question = expect_error(hearth_in_terminal("rollback", "--data", data, typed="n"))
    assert "users who are banned again" in question.partition("[y/N]")[0]
    assert (content_hashes(data), names(data)) == (new, files)
    report = good(hearth_in_terminal("rollback", "--data", data, typed="y"))
    assert "users who are banned again" in report


def stays_deleted(data: Path, **env: str) -> None:
    """Delete a bot after the upgrade, roll back, and let the server finish the deletion."""
    admin = "admin", "--data", data
    *_, bot = json.loads(good(hearth(*admin, "--json", "bot", "list", **env)))["bots"]
    good(hearth(*admin, "user", "delete", bot["id"], "--yes", **env))
    assert "stay deleted" in good(rollback(data, **env))
    good(hearth(*admin, "compact", **env))
    assert "deleted_user_" in good(hearth(*admin, "user", "show", bot["id"], **env))


def test_a_rollback_keeps_accounts_deleted(data: Path) -> None:
    stays_deleted(data)


def test_a_rollback_says_that_damage_has_cost_the_objections(data: Path) -> None:
    good(upgrade(data))
    with closing(sqlite3.connect(data / "metadata.db")) as sql:
        (size,) = sql.execute("PRAGMA page_size").fetchone()
        pages = sql.execute("SELECT rootpage FROM sqlite_schema WHERE tbl_name = 'objections'")
        starts = [(page - 1) * size for (page,) in pages]
    with (data / "metadata.db").open("r+b") as file:
        for start in starts:
            file.seek(start)
            file.write(bytes(size))
    assert "Newer import objections were damaged and are lost" in good(rollback(data))


def test_retention_rules_wait_again_after_a_rollback(tmp_path: Path) -> None:
    data = earlier_versions.from_dump(tmp_path / "data", "0076_login_codes")
    with closing(sqlite3.connect(data / "metadata.db")) as sql, sql:
        sql.execute("UPDATE retention_rules SET wait_ms = 0, interim = limits")
    code = earlier_versions.next_version(tmp_path / "next", "9.0.0", "CREATE TABLE next (id ID);")
    program = earlier_versions.write_executable(tmp_path / "hearth", code)
    subprocess.run([program, "admin", "--data", data, "guild", "list"], check=True)
    assert "deletes messages after 30 days" in good(rollback(data))
    with closing(sqlite3.connect(data / "metadata.db")) as sql:
        assert [*sql.execute("SELECT wait_ms, interim FROM retention_rules")] == [(GRACE_MS, "{}")]


def test_the_snapshot_is_a_backup(data: Path, tmp_path: Path) -> None:
    old = content_hashes(data)
    good(upgrade(data))
    good(hearth("admin", "restore", data / "upgrades/snapshot", "--data", tmp_path / "other"))
    assert content_hashes(tmp_path / "other") == old


@pytest.mark.timeout(900)
@pytest.mark.parametrize("data_format", variants(*earlier_versions.ROLLBACK_FORMATS))
async def test_the_earlier_program_opens_the_data_again(tmp_path: Path, data_format: int) -> None:
    old, new = Server(tmp_path / "data"), Server(tmp_path / "data")
    old.prefix = earlier_versions.check_out(earlier_versions.RELEASES[data_format])
    lived = await earlier_versions.populate(old.start())
    old.kill()
    new.start().create_user("bob")
    new.stop()
    # Wherever a rollback is killed, the earlier program rejects the data or finds them whole.
    for step in count(1, size(7, 1)):
        copy = Server(tmp_path / f"copy-{step}")
        copy.prefix = old.prefix
        shutil.copytree(new.data, copy.data)
        done = rollback(copy.data, **kill_at(step, copy.data))
        if (copy.data / "upgrades/rollback").exists() or done.returncode == 0:
            try:
                copy.start()
            except RuntimeError as error:
                reason = str(error)
                assert "newer version" in reason or "Complete it with: hearth rollback" in reason
                assert done.returncode
                copy.kill()
            else:
                assert await history(copy, lived) == [*TEXTS, *FILES]
                assert copy.admin_call("check_storage")["faults"] == []
                copy.create_user("bob", PASSWORD)
                assert copy.stop() == 0
        if done.returncode == 0:
            break
    new = Server(copy.data).start()
    assert await history(new, lived) == [*TEXTS, *FILES]
    new.stop()


@pytest.mark.timeout(300)
@pytest.mark.parametrize("data_format", variants(*TOO_OLD_FORMATS))
async def test_an_older_program_restores_its_snapshot(tmp_path: Path, data_format: int) -> None:
    server, restored = Server(tmp_path / "data"), Server(tmp_path / "restored")
    old = earlier_versions.check_out(earlier_versions.RELEASES[data_format])
    server.prefix = restored.prefix = old
    is_text_only = data_format == earlier_versions.TEXT_ONLY_FORMAT
    files = [] if is_text_only else FILES
    lived = await earlier_versions.populate(server.start(), files)
    server.kill()
    server.prefix = ()
    assert await history(server.start(), lived) == [*TEXTS, *files]
    updates = server.admin_call("show_server")["machine"]["updates"]
    assert (updates["rollback_version"], updates["can_roll_back"]) == (None, False)
    assert "cannot be rolled back" in updates["notes"][-1]
    assert server.stop() == 0

    program = *(() if is_text_only else old), sys.executable, "-m", "hearth"
    args = "admin", "restore", server.data / "upgrades/snapshot", "--data", restored.data
    await asyncio.to_thread(subprocess.run, [*program, *args], check=True)
    assert await history(restored.start(), lived) == [*TEXTS, *files]
    assert restored.stop() == 0


# Kills


class UpgradeRoundTrip:
    """Upgrades and rolls back copies of one data directory, and knows what they must contain."""

    def __init__(self, data: Path) -> None:
        self.old, self.new = data, data.with_name("upgraded")
        shutil.copytree(self.old, self.new)
        good(upgrade(self.new))
        self.before, self.upgraded = content_hashes(self.old), content_hashes(self.new)
        good(hearth("admin", "--data", self.new, "user", "create", "later", "--link"))
        self.written = content_hashes(self.new)
        self.data = data.with_name("trip")
        self.interrupted = 0
        """Rollbacks that were killed while they replaced the stores."""

    def begin(self, source: Path) -> Path:
        shutil.rmtree(self.data, ignore_errors=True)
        return shutil.copytree(source, self.data)

    def after_killed_upgrade(self) -> None:
        good(upgrade(self.data))
        assert content_hashes(self.data) == self.upgraded
        assert os.listdir(self.data / "upgrades") == ["snapshot"]
        good(rollback(self.data))
        assert content_hashes(self.data) == self.before

    def after_killed_rollback(self) -> None:
        if (self.data / "upgrades/rollback").exists():
            self.interrupted += 1
            assert "Complete it with: hearth rollback" in expect_error(upgrade(self.data))
            assert "- accounts: 1 new" in good(rollback(self.data))
        elif read_last_upgrade(self.data) is not None:
            assert content_hashes(self.data) == self.written
            assert "- accounts: 1 new" in good(rollback(self.data))
        assert content_hashes(self.data) == self.before
        assert content_hashes(kept_in(self.data)) == self.written
        good(upgrade(self.data))
        assert content_hashes(self.data) == self.upgraded
        assert not [name for name in names(self.data) if "unfinished" in name or ".roll" in name]

    def kill_upgrade(self, step: int) -> bool:
        """Return whether the command had so many steps."""
        done = upgrade(self.begin(self.old), **kill_at(step, self.data))
        self.after_killed_upgrade()
        return done.returncode == -signal.SIGKILL

    def kill_rollback(self, step: int) -> bool:
        done = rollback(self.begin(self.new), **kill_at(step, self.data))
        self.after_killed_rollback()
        return done.returncode == -signal.SIGKILL


@pytest.mark.timeout(900)
@pytest.mark.parametrize("offset", variants(0, 1, 2))
def test_kills_from_start_to_end_lose_nothing(data: Path, offset: int) -> None:
    trip = UpgradeRoundTrip(data)
    upgrade_steps = every_third(count(1, size(5, 1)), offset)
    assert next(step for step in upgrade_steps if not trip.kill_upgrade(step)) > 50
    assert next(step for step in count(1, size(5, 1)) if not trip.kill_rollback(step)) > 50
    assert trip.interrupted > size(1, 10)


@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize("schema", ROLLBACK_SCHEMAS)
def test_kills_at_random_times_lose_nothing(tmp_path: Path, schema: str) -> None:
    """Unlike steps, times also lie within the work of SQLite and LMDB."""
    seed = int(os.environ.get("HEARTH_SEED") or random.randrange(1 << 32))
    print(f"repeat with HEARTH_SEED={seed}")  # noqa: T201
    trip, rng = (
        UpgradeRoundTrip(earlier_versions.from_dump(tmp_path / "data", schema)),
        random.Random(seed),
    )

    def run(source: Path, within_s: float, *words: str) -> float:
        reported = [*words, "--data", str(trip.begin(source))]
        with (tmp_path / "said").open("wb") as out:
            began = time.monotonic()
            running = fork_server.start(reported, dict(os.environ), out, stdout=out)
            try:
                running.wait(within_s)
            except subprocess.TimeoutExpired:
                running.kill()
                running.wait()
        return time.monotonic() - began

    for source, words, check in (
        (trip.old, ("admin", "guild", "list"), trip.after_killed_upgrade),
        (trip.new, ("rollback",), trip.after_killed_rollback),
    ):
        whole_s = run(source, 60, *words)
        for _ in range(4):
            run(source, rng.uniform(0.1, 1) * whole_s, *words)
            check()


# Little room, damage, and settings


def test_without_room_nothing_is_upgraded(data: Path) -> None:
    old, files = content_hashes(data), names(data)
    full = {"HEARTH_STORAGE_RESERVE_BYTES": str(1 << 45)}
    error = expect_error(hearth("serve", "--data", data, "--listen", "127.0.0.1:0", **full))
    assert "needs a snapshot. Nothing was changed" in error
    assert "Free at least" in error
    assert (content_hashes(data), names(data)) == (old, files)
    good(upgrade(data, HEARTH_UPDATES_SNAPSHOT="false"))
    assert not (data / "upgrades").exists()
    assert "There is no snapshot" in expect_error(rollback(data))


def limited(*words: str | Path) -> str:
    """Run a command that can write no file of over 100 kB, as if the disk filled up meanwhile."""
    with open(os.devnull, "wb") as nothing:
        prefix = "sh", "-c", 'exec prlimit --fsize=100000 "$@" 2>&1', "sh"
        running = fork_server.start([*map(str, words)], dict(os.environ), nothing, prefix=prefix)
    assert running.stdout is not None
    with running.stdout:
        reported = running.stdout.read()
    assert running.wait() == 1, reported
    return reported


def test_a_disk_that_fills_up_leaves_nothing_half_done(data: Path) -> None:
    old, files = content_hashes(data), names(data)
    assert "Nothing was changed" in limited("admin", "--data", data, "guild", "list")
    assert (content_hashes(data), names(data)) == (old, files)
    good(upgrade(data))
    new, files = content_hashes(data), names(data)
    assert "Nothing was rolled back" in limited("rollback", "--data", data)
    assert (content_hashes(data), names(data)) == (new, files)


@pytest.mark.parametrize("name", ["metadata.db", "messages/data.mdb", "manifest.json"])
def test_a_damaged_snapshot_replaces_nothing(data: Path, name: str) -> None:
    good(upgrade(data))
    new, files = content_hashes(data), names(data)
    with (data / "upgrades/snapshot" / name).open("r+b") as file:
        file.write(b"\xff\xff\xff\xff")
    assert "is damaged, and nothing was changed" in expect_error(rollback(data))
    assert (content_hashes(data), names(data)) == (new, files)


def test_a_failed_migration_leaves_nothing_to_roll_back(data: Path) -> None:
    with closing(sqlite3.connect(data / "metadata.db")) as sql:
        sql.execute("CREATE TABLE role_menus (id)")
    old = content_hashes(data)
    assert upgrade(data).returncode
    assert "has not been migrated" in expect_error(rollback(data))
    assert content_hashes(data) == old


def test_new_and_current_data_get_no_snapshot(tmp_path: Path) -> None:
    good(hearth("admin", "--data", tmp_path, "user", "create", "ann", "--link"))
    good(upgrade(tmp_path))
    assert not (tmp_path / "upgrades").exists()


async def test_an_old_snapshot_is_deleted(data: Path, server: Server) -> None:
    good(upgrade(data))
    created = read_last_upgrade(data)
    assert created is not None
    # Ages count from the last use of the golden data, not from today.
    aged = msgspec.structs.replace(created, wall=MIN_WALL_MS / 1000)
    (data / "upgrades/snapshot/upgrade.json").write_bytes(msgspec.json.encode(aged))
    server.start()
    await wait_until(lambda: not (data / "upgrades").exists())
    assert blob_path(data, FILES[0]).read_bytes() == FILES[0]


async def test_a_node_that_waits_deletes_its_unfinished_snapshot(data: Path) -> None:
    (data / SCRATCH_DIR / "new").mkdir(parents=True)
    waiting = asyncio.create_task(run_snapshot_expiry(load_config(None, str(data))))
    await wait_until(lambda: not (data / "upgrades").exists())
    waiting.cancel()
    await asyncio.wait([waiting])


def test_doctor_tells_the_state_of_the_data(data: Path) -> None:
    def states() -> list[tuple[str, str]]:
        return [
            (finding.state, finding.text)
            for finding in check_versions(load_config(None, str(data)))
        ][1:]

    old = content_hashes(data)
    pending = "The data is from an earlier version. The next start migrates it."
    assert states() == [("ok", f"{pending} A snapshot is taken first.")]
    assert content_hashes(data) == old
    good(upgrade(data))
    assert "`hearth rollback` can return" in states()[0][1]
    good(rollback(data))
    assert states()[1][0] == "warning"
    assert str(kept_in(data)) in states()[1][1]


def test_expected_data_are_never_created(data: Path, tmp_path: Path) -> None:
    expect, empty = {"HEARTH_SERVER_EXPECT_DATA": "true"}, tmp_path / "volume"
    for args in (
        ("serve", "--listen", "127.0.0.1:0"),
        ("admin", "user", "create", "ann", "--link"),
    ):
        assert "Mount the disk or volume" in expect_error(hearth(*args, "--data", empty, **expect))
        assert not empty.exists()
    good(upgrade(data, **expect))


# Storage servers


def rows_of(address: str) -> dict[str, list[str]]:
    """Return the columns, indexes and rows of a PostgreSQL database."""
    public = "FROM information_schema.columns WHERE table_schema = 'public'"
    with connect(parse_postgres_url(address, "test")) as wire:
        tables = {name for (name,) in wire.execute(f"SELECT table_name {public}")}
        requested = {name: f"SELECT * FROM {name}" for name in tables - {"hearth_server"}}
        # A rollback renews these rows.
        requested["cursors"] += " WHERE NOT starts_with(consumer, 'bridge_consent_expiry/')"
        requested["alerts"] += " WHERE key <> 'restore'"
        requested["columns"] = f"SELECT table_name, column_name, data_type, is_nullable {public}"
        requested["indexes"] = "SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'"
        return {name: sorted(map(repr, wire.execute(text))) for name, text in requested.items()}


def test_postgresql_goes_there_and_back(tmp_path: Path) -> None:
    schema, address = "0076_login_codes", databases.server().create()
    data = earlier_versions.from_dump(tmp_path / "data", schema)
    engine = import_postgres()(address, "mine", new=True)
    with closing(engine.connect(write=True)) as connection:
        migrate(
            connection,
            engine.keywords,
            [m for m in load_migrations(engine.skipped_migrations) if m.name <= schema],
        )
        connection.begin(write=True)
        copy_from_sqlite(connection.flush(), data / "metadata.db", {})
        connection.commit()
    (data / "metadata.db").unlink()
    (data / "metadata.postgresql").write_text("mine\n")
    old, env = rows_of(address), {"HEARTH_STORAGE_METADATA": address}
    good(hearth("admin", "--data", data, "user", "create", "later", "--link", **env))
    assert rows_of(address) != old
    assert "Set storage.metadata" in expect_error(rollback(data))
    assert "- accounts: 1 new" in good(rollback(data, **env))
    assert rows_of(address) == old
    assert not (data / "metadata.db").exists()
    assert "later" not in good(hearth("admin", "--data", data, "user", "list", **env))
    with closing(sqlite3.connect(kept_in(data) / "metadata.db")) as sql:
        assert sql.execute("SELECT 1 FROM users WHERE username = 'later'").fetchone()
    stays_deleted(data, **env)


def test_a_copy_of_messages_in_cassandra_is_never_taken_for_them(data: Path) -> None:
    (data / "messages.cassandra").write_text("mine\n")
    old = content_hashes(data)
    for done in (upgrade(data), rollback(data)):
        assert "Set storage.messages to the keyspace's URL" in expect_error(done)
    assert content_hashes(data) == old


async def test_a_bucket_keeps_all_files_while_a_snapshot_exists(
    data: Path, s3: S3Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    env = bucket_settings(s3.place())
    good(hearth("files", "copy", "--data", data, "--to", env["HEARTH_STORAGE_FILES"], **env))
    for name, value in env.items():
        monkeypatch.setenv(name, value)

    async def deletable() -> int:
        async with open_runtime(load_config(None, str(data))) as runtime:
            return sum(
                [len(some) async for some in runtime.blobs.iter_older_than(time.time() + 3600)]
            )

    old = content_hashes(data)
    assert await deletable() == 0
    assert "Newer files are only in s3://" in good(rollback(data))
    assert content_hashes(data) == old
    monkeypatch.setenv("HEARTH_UPDATES_SNAPSHOT", "false")
    assert await deletable() == len(FILES)
    # In a cluster, the snapshot can be on another node.
    config, later = load_config(None, str(data)), time.time() + 3600
    async with open_runtime(config) as runtime:
        assert isinstance(runtime.metadata, SqlMetadataStore)
        blobs = (await open_files(config, runtime.metadata, time.time, keep_until=later)).blobs
        assert [some async for some in blobs.iter_older_than(later)] == []
        await blobs.close()
