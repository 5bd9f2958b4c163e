"""A restart's dry run refuses the settings and the data that a start would refuse."""

import os
import re
import shutil
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import lmdb
import pytest

from hearth.core.backups.manifest import KEY_FILE, MESSAGES_FILE, METADATA_FILE
from hearth.net.rest.trust_page import CA_FILE
from hearth.server.workers.reexec import DRY_RUN_ENV, REPLACES_DATA_ENV
from hearth.store.data_directory import CASSANDRA_ID_FILE
from hearth.store.upgrades.snapshot import ROLLBACK_DIR
from tests.support.cli import hearth
from tests.support.harness import Server, reserve_port
from tests.support.integration.dry_run import dry_run_error
from tests.support.sweeps.restarts import REFUSED, TOLERATED, to_variables


@pytest.fixture(scope="module")
def template(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a data directory with a user, and a message log of more than 1 MiB."""
    server = Server(tmp_path_factory.mktemp("template") / "data").start()
    server.admin_call("create_user", {"username": "ann", "password": None})
    assert server.stop() == 0
    with lmdb.open(str(server.data / "messages"), max_dbs=1) as env, env.begin(write=True) as txn:
        txn.put(b"padding", bytes(1 << 20), db=env.open_db(b"meta", txn))
    return server.data


@pytest.fixture(scope="module")
def running(template: Path) -> Iterator[Server]:
    server = Server(shutil.copytree(template, template.with_name("running"))).start()
    (server.data / CA_FILE).parent.mkdir(exist_ok=True)
    (server.data / CA_FILE).write_text("Damaged, but not in use.")
    assert dry_run_error(server) == ""
    yield server
    assert server.stop() == 0


@pytest.fixture
def stopped(template: Path, tmp_path: Path) -> Server:
    return Server(shutil.copytree(template, tmp_path / "data"))


@pytest.mark.parametrize(("settings", "reason"), REFUSED)
def test_a_wrong_setting_is_refused(
    running: Server, tmp_path: Path, settings: dict[str, str], reason: str
) -> None:
    changes = to_variables(settings, folder=tmp_path, port=running.port, closed=reserve_port())
    error = dry_run_error(running, **changes)
    assert reason in error
    assert " must be " not in error, "The value has to be well-formed."


def test_a_server_starts_with_the_tolerated_settings(stopped: Server, tmp_path: Path) -> None:
    age_key = re.findall(r"age1\w+", hearth("backups", "key", tmp_path / "backups.key").stdout)[0]
    changes = to_variables(TOLERATED, folder=tmp_path, closed=reserve_port(), age_key=age_key)
    assert dry_run_error(stopped, **changes) == ""
    stopped.env |= changes
    assert stopped.start().stop() == 0


def blank_header(path: Path) -> None:
    with path.open("r+b") as file:
        file.write(bytes(min(8192, path.stat().st_size)))


def halve(path: Path) -> None:
    os.truncate(path, path.stat().st_size // 2)


def blank_table(path: Path) -> None:
    with closing(sqlite3.connect(path)) as sql:
        pages = sql.execute(
            "SELECT rootpage FROM sqlite_schema WHERE tbl_name = 'roles'"
        ).fetchall()
    with path.open("r+b") as file:
        for (page,) in pages:
            os.pwrite(file.fileno(), bytes(4096), (page - 1) * 4096)


def migrate_further(path: Path) -> None:
    with closing(sqlite3.connect(path)) as sql, sql:
        sql.execute("INSERT INTO _sqlite_migrations VALUES (9999, 'hearth', '9999_later', '')")


DAMAGE = [
    *(
        (name, damage)
        for name in (KEY_FILE, METADATA_FILE, MESSAGES_FILE)
        for damage in (blank_header, halve, Path.unlink)
    ),
    (METADATA_FILE, blank_table),
    (METADATA_FILE, migrate_further),
    (ROLLBACK_DIR, os.makedirs),
    (CASSANDRA_ID_FILE, Path.touch),
]


@pytest.mark.parametrize(("name", "damage"), DAMAGE)
def test_the_dry_run_refuses_the_data_that_a_start_refuses(
    stopped: Server, name: str, damage: Callable[[Path], None]
) -> None:
    damage(stopped.data / name)
    error = dry_run_error(stopped)
    try:
        stopped.start()
    except RuntimeError:
        assert error, stopped.log.read_text()
    finally:
        stopped.stop()


def test_damage_prevents_no_restore(stopped: Server) -> None:
    halve(stopped.data / KEY_FILE)
    restore = {REPLACES_DATA_ENV: "1"}
    assert dry_run_error(stopped, **restore) == ""
    other = f"postgresql://127.0.0.1:{reserve_port()}/a"
    assert "has changed" in dry_run_error(stopped, **restore, HEARTH_STORAGE_METADATA=other)


def test_an_upgrade_from_a_shell_needs_no_storage_settings(stopped: Server) -> None:
    (stopped.data / CASSANDRA_ID_FILE).touch()
    assert hearth("serve", "--data", stopped.data, **{DRY_RUN_ENV: "1"}).returncode == 0
